package onceward

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"
	"sync"
)

const (
	openFix     = "begin and commit the transaction inside Once, for example with InTx"
	openWarning = "the effect returned while its transaction was still open, so its outcome is unknown: " + openFix
)

// transactions tracks the database work of one attempt.
type transactions struct {
	mu   sync.Mutex
	rows []*effectRow
	// borrowed are the transactions passed to FirstTime or OnceIn, also by an inner call that has not confirmed their
	// commit. The application commits them, whereas InTx commits its own.
	borrowed []Tx
}

// add records an effect row that the attempt has inserted or found. It returns false if the attempt finds a row that it
// has already used. That means that two parts of the effect have the same name, so the row must not be taken as proof
// that an earlier attempt did this part.
func (t *transactions) add(row *effectRow) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	// Two databases can have a row with the same id. The database of an inserted row is not looked up, so that row
	// counts as the same as any row with its id.
	same := func(seen *effectRow) bool {
		return seen.id == row.id && (seen.inserted || seen.database == row.database)
	}
	if !row.inserted && slices.ContainsFunc(t.rows, same) {
		return false
	}
	t.rows = append(t.rows, row)
	return true
}

// forget lets the attempt retry a transaction that failed.
func (t *transactions) forget(row *effectRow) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rows = slices.DeleteFunc(t.rows, func(seen *effectRow) bool { return seen == row })
}

func (t *transactions) borrow(ctx context.Context, tx Tx) {
	if pgx, found := tx.(pgxAdapter); found {
		tx = pgx.outermost(ctx)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.borrowed = append(t.borrowed, tx)
}

// handTo makes the success of the enclosing attempt depend on the borrowed transactions too.
func (t *transactions) handTo(outer *transactions) {
	t.mu.Lock()
	borrowed := t.borrowed
	t.mu.Unlock()
	outer.mu.Lock()
	defer outer.mu.Unlock()
	outer.borrowed = append(outer.borrowed, borrowed...)
}

// isTxDone matches sql.ErrTxDone and pgx.ErrTxClosed.
func isTxDone(err error) bool {
	return errors.Is(err, sql.ErrTxDone) || err != nil && strings.HasSuffix(err.Error(), "tx is closed")
}

// isOpen reports whether a transaction is still open, by running a query in it. For a finished transaction that costs
// no round trip, because drivers reject the query locally.
func isOpen(ctx context.Context, tx Tx) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
	defer cancel()
	_, err := tx.ExecContext(ctx, "SELECT 1")
	return !isTxDone(err)
}

// mayBeUncommitted reports whether a rollback could still undo the effect, or may already have undone it. It logs a
// warning if a transaction is still open. ctx is the caller's context, not the effect's.
func (a *Attempt) mayBeUncommitted(ctx context.Context) bool {
	a.transactions.mu.Lock()
	borrowed := a.transactions.borrowed
	a.transactions.mu.Unlock()
	for _, tx := range borrowed {
		if isOpen(ctx, tx) {
			a.warn(openWarning)
			return true
		}
		// database/sql rolls a transaction back when its context ends. isOpen cannot tell that rollback from a commit,
		// because a query returns sql.ErrTxDone after both.
		_, isPgx := tx.(pgxAdapter)
		mayHaveRolledBack := !isPgx && ctx.Err() != nil
		// A detached effect should not have used ctx, the caller's context, for its transactions. So assume that they
		// committed, which avoids an unknown outcome and a blocked key. A repeatable effect does not need this
		// assumption, because an unknown outcome does not block its key: the retry runs and checks for the effect row.
		trustsCommit := a.detached && !a.repeatable
		if mayHaveRolledBack && !trustsCommit {
			return true
		}
	}
	return false
}
