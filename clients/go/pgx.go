package onceward

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"reflect"
	"strings"
	"sync"
)

// pgxLike is the part of pgx.Tx that this package uses, so that it does not depend on pgx.
type pgxLike[Tag interface{ RowsAffected() int64 }, Row interface{ Scan(to ...any) error }] interface {
	Exec(ctx context.Context, query string, args ...any) (Tag, error)
	QueryRow(ctx context.Context, query string, args ...any) Row
	Commit(ctx context.Context) error
	Rollback(ctx context.Context) error
}

// Pgx adapts a pgx transaction to [Tx]: attempt.FirstTime(ctx, onceward.Pgx(tx)).
func Pgx[Tag interface{ RowsAffected() int64 }, Row interface{ Scan(to ...any) error }](tx pgxLike[Tag, Row]) Tx {
	return pgxTx[Tag, Row]{tx}
}

type pgxTx[Tag interface{ RowsAffected() int64 }, Row interface{ Scan(to ...any) error }] struct {
	tx pgxLike[Tag, Row]
}

func (t pgxTx[Tag, Row]) ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error) {
	tag, err := t.tx.Exec(ctx, query, args...)
	return driver.RowsAffected(tag.RowsAffected()), err
}

// pgxAdapter matches a pgxTx with any type arguments, for type assertions.
type pgxAdapter interface {
	scan(ctx context.Context, to any, query string, args ...any) error
	column(ctx context.Context, statement string, args ...any) ([]sql.Null[string], error)
	outermost(ctx context.Context) Tx
}

func (t pgxTx[Tag, Row]) scan(ctx context.Context, to any, query string, args ...any) error {
	return t.tx.QueryRow(ctx, query, args...).Scan(to)
}

// column returns the ids that a statement returns. pgxLike reads only one row, so the query concatenates them.
func (t pgxTx[Tag, Row]) column(ctx context.Context, statement string, args ...any) ([]sql.Null[string], error) {
	var joined sql.Null[string]
	err := t.scan(ctx, &joined, `WITH written AS (`+statement+`) SELECT string_agg(id, ' ') FROM written`, args...)
	var ids []sql.Null[string]
	for id := range strings.FieldsSeq(joined.V) {
		ids = append(ids, sql.Null[string]{V: id, Valid: true})
	}
	return ids, err
}

// topLevelTypes are the implementations of pgx.Tx that are known not to be savepoints.
var topLevelTypes sync.Map

// outermost returns a Tx that stays open until the real transaction ends, so that the client can check whether the
// effect is still uncommitted. A nested pgx.Tx cannot be used for that: it is a savepoint, and reports that it is
// closed once it is released. So outermost begins another savepoint and never closes it. That savepoint keeps
// forwarding statements to the real transaction.
func (t pgxTx[Tag, Row]) outermost(ctx context.Context) Tx {
	kind := reflect.TypeOf(t.tx)
	if _, known := topLevelTypes.Load(kind); known {
		return t
	}
	// Call Begin by reflection, because its result is a pgx.Tx, and this module does not import pgx.
	begin := reflect.ValueOf(t.tx).MethodByName("Begin")
	if !begin.IsValid() || begin.Type().NumIn() != 1 || begin.Type().NumOut() != 2 {
		return t
	}
	savepoint, begun := begin.Call([]reflect.Value{reflect.ValueOf(ctx)})[0].Interface().(pgxLike[Tag, Row])
	if !begun {
		return t
	}
	// pgx has separate types for top-level transactions and savepoints. So if Begin returned a different type, t.tx is
	// a top-level transaction. Remember that only for pgx's own types, because an application's wrapper type may
	// contain a savepoint next time.
	if reflect.TypeOf(savepoint) != kind && kind.Kind() == reflect.Pointer &&
		strings.HasPrefix(kind.Elem().PkgPath(), "github.com/jackc/pgx") {
		topLevelTypes.Store(kind, true)
	}
	return pgxTx[Tag, Row]{savepoint}
}

func (t pgxTx[Tag, Row]) Commit() error   { return t.tx.Commit(context.Background()) }
func (t pgxTx[Tag, Row]) Rollback() error { return t.tx.Rollback(context.Background()) }
