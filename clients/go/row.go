package onceward

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/onceward/onceward/clients/go/internal/codec"
	"github.com/onceward/onceward/clients/go/internal/shared"
)

// A row's result is JSON, or starts with one of these prefixes, which no JSON does.
const (
	failedPrefix  = "failed: "
	differsPrefix = shared.ReplayDiffers + ": "
)

// mysqlSyntaxError is the number of an error that leaves the transaction whole.
const mysqlSyntaxError = "1064"

// effectRow is a row of onceward_effects, as one transaction sees it. Statements use placeholders, since drivers and
// ORMs cache a prepared statement for each distinct text.
type effectRow struct {
	tx    Tx
	id    string
	mysql bool
	// first is set if this transaction inserted the row.
	first bool
	// database identifies where the row was found. It is empty if first is set.
	database string
}

// withoutBun returns the *sql.Tx of a Bun transaction. Bun formats queries itself and drops the values of $1 and $2.
func withoutBun(tx Tx) Tx {
	value := reflect.ValueOf(tx)
	if _, plain := tx.(*sql.Tx); plain || !value.IsValid() || !value.MethodByName("NewRaw").IsValid() {
		return tx
	}
	if value = reflect.Indirect(value); value.Kind() == reflect.Struct {
		if field := value.FieldByName("Tx"); field.IsValid() {
			if inner, found := field.Interface().(Tx); found {
				return withoutBun(inner)
			}
		}
	}
	return tx
}

func insertRow(ctx context.Context, tx Tx, id string) (*effectRow, error) {
	tx = withoutBun(tx)
	row := &effectRow{tx: tx, id: id}
	result, err := tx.ExecContext(ctx, `INSERT INTO onceward_effects (id) VALUES ($1) ON CONFLICT (id) DO NOTHING`, id)
	if err != nil && strings.Contains(err.Error(), mysqlSyntaxError) {
		row.mysql = true
		result, err = tx.ExecContext(ctx, `INSERT IGNORE INTO onceward_effects (id) VALUES (?)`, id)
	}
	if err != nil {
		return nil, fmt.Errorf("onceward: cannot insert into onceward_effects (onceward.Schema creates it): %w", err)
	}
	count, err := result.RowsAffected()
	if err != nil {
		return nil, err
	}
	if count != 0 && count != 1 {
		return nil, fmt.Errorf("onceward: %T reported %d affected rows for one insert, expected 0 or 1", tx, count)
	}
	if row.first = count == 1; !row.first {
		row.database = row.identifyDatabase(ctx)
	}
	return row, nil
}

// identifyDatabase distinguishes one row that is found twice from rows in two databases. Databases that cannot be
// identified count as the same, which causes an error instead of a skipped transaction.
func (r *effectRow) identifyDatabase(ctx context.Context) string {
	text := func(query string, args ...any) string {
		value, _ := r.query(ctx, query, args...)
		return value.V
	}
	if r.mysql {
		return text(`SELECT CONCAT_WS(' ', @@hostname, @@port, @@server_id, @@datadir, DATABASE())`)
	}
	// A statement in the wrong dialect would abort a PostgreSQL transaction. Only SQLite writes true as 1.
	if _, pgx := r.tx.(pgxAdapter); !pgx && text(`SELECT CAST(1 = 1 AS TEXT)`) == "1" {
		return text(`SELECT file FROM pragma_database_list WHERE name = 'main'`)
	}
	// The row includes its creation time in microseconds, which distinguishes servers and schemas.
	return text(`SELECT current_database() || CAST(e AS TEXT) FROM onceward_effects e WHERE id = $1`, r.id)
}

func (r *effectRow) query(ctx context.Context, query string, args ...any) (text sql.Null[string], err error) {
	switch tx := r.tx.(type) {
	case interface {
		QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
	}:
		err = tx.QueryRowContext(ctx, query, args...).Scan(&text)
	case pgxAdapter:
		err = tx.scan(ctx, &text, query, args...)
	default:
		err = fmt.Errorf("onceward: %T has no QueryRowContext method", tx)
	}
	return text, err
}

func (r *effectRow) save(ctx context.Context, result string) error {
	update := `UPDATE onceward_effects SET result = $1 WHERE id = $2 AND result IS NULL`
	if r.mysql {
		update = `UPDATE onceward_effects SET result = ? WHERE id = ? AND result IS NULL`
	}
	updated, err := r.tx.ExecContext(ctx, update, result, r.id)
	if err != nil {
		return err
	}
	count, err := updated.RowsAffected()
	if err == nil && count == 0 {
		return errTxEnded // A rollback has removed the row.
	}
	return err
}

// rowResultGone is the error of a row whose result cannot be replayed. Once reports it as [ResultGone].
type rowResultGone struct{ *NotRun }

func (e rowResultGone) Unwrap() error { return e.NotRun }

func readResult[T any](ctx context.Context, a *Attempt, row *effectRow) (T, error) {
	var none T
	query := `SELECT result FROM onceward_effects WHERE id = $1`
	if row.mysql { // The row may be younger than the transaction's view of the table.
		query = `SELECT result FROM onceward_effects WHERE id = ? LOCK IN SHARE MODE`
	}
	encoded, err := row.query(ctx, query, row.id)
	if err != nil {
		return none, a.undone(err)
	}
	if !encoded.Valid {
		return none, errors.New("onceward: the effect's row has no result: it was written by FirstTime, or its " +
			"transaction was committed before the effect succeeded")
	}
	if reason, failed := strings.CutPrefix(encoded.V, failedPrefix); failed {
		return none, Fatal(errors.New(reason))
	}
	if field, differs := strings.CutPrefix(encoded.V, differsPrefix); differs {
		return none, rowResultGone{errReplayDiffers(field)}
	}
	return codec.Decode[T]([]byte(encoded.V))
}
