package client_test

import (
	"context"
	"database/sql"
	"errors"
	"log"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardgorm"
	"github.com/onceward/onceward/clients/go/oncewardpgx"
	gormpostgres "gorm.io/driver/postgres"
	"gorm.io/gorm"
)

var errBroken = errors.New("broken on purpose")

func need[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

// call runs an effect under the test's key. It waits for a backoff, but not for a lease.
func call[T any](
	t *testing.T, client *onceward.Client, effect func(context.Context, *onceward.Attempt) (T, error),
	options ...onceward.Option,
) (value T, err error) {
	t.Helper()
	eventually(t, "the end of the backoff", func() bool {
		value, err = onceward.Once(t.Context(), client, "pay", keyOf(t), effect, append(options, onceward.Wait(0))...)
		return outcomeOf(err) != onceward.BackingOff
	})
	return value, err
}

func returning[T any](value T) func(context.Context, *onceward.Attempt) (T, error) {
	return func(context.Context, *onceward.Attempt) (T, error) { return value, nil }
}

type logs struct {
	mu   sync.Mutex
	text string
}

func captureLogs(t *testing.T) *logs {
	captured, before := &logs{}, log.Writer()
	log.SetOutput(captured)
	t.Cleanup(func() { log.SetOutput(before) })
	return captured
}

// expectNoWarning fails the test if a client warns about an operation before it ends.
func expectNoWarning(t *testing.T) {
	logged := captureLogs(t)
	t.Cleanup(func() { equal(t, logged.count("operation="), 0) })
}

func (l *logs) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text += string(line)
	return len(line), nil
}

func (l *logs) count(part string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text, part)
}

// ledger is a table of payments, and the statement that adds one for the current test.
type ledger struct {
	*sql.DB
	ref, insert string
}

func ledgerIn(t *testing.T, db *sql.DB) ledger {
	need(db.Exec(`CREATE TABLE IF NOT EXISTS payments (id SERIAL, ref TEXT)`))
	return ledger{db, keyOf(t), `INSERT INTO payments (ref) VALUES ('` + keyOf(t) + `')`}
}

func postgresLedger(t *testing.T) ledger { return ledgerIn(t, open(t, "pgx", postgres(t))) }

func (l ledger) rows() (count int) {
	must(l.QueryRow(`SELECT count(*) FROM payments WHERE ref = '` + l.ref + `'`).Scan(&count))
	return count
}

func (l ledger) pay(ctx context.Context, tx *sql.Tx) (string, error) {
	_, err := tx.ExecContext(ctx, l.insert)
	return "receipt", err
}

func (l ledger) gorm(prepare bool) *gorm.DB {
	return need(gorm.Open(gormpostgres.New(gormpostgres.Config{Conn: l.DB}), &gorm.Config{PrepareStmt: prepare}))
}

func openPool(t *testing.T) *pgxpool.Pool {
	pool := need(pgxpool.New(t.Context(), postgres(t)))
	t.Cleanup(pool.Close)
	return pool
}

// txWork is the inside of a transaction, whichever library began it.
type txWork func(ctx context.Context, tx onceward.Tx) error

type inTx func(ctx context.Context, attempt *onceward.Attempt, work txWork, part ...string) (string, error)

func (l ledger) write(ctx context.Context, tx onceward.Tx) error {
	_, err := tx.ExecContext(ctx, l.insert)
	return err
}

// txClient starts transactions as ent's generated client does.
type txClient struct{ db *sql.DB }

func (c txClient) Tx(ctx context.Context) (*sql.Tx, error) { return c.db.BeginTx(ctx, nil) }

// eachInTx runs a test with the InTx of every library, and of database/sql on every database.
func eachInTx(t *testing.T, test func(t *testing.T, l ledger, run inTx)) {
	for _, database := range databases {
		t.Run(database.name, func(t *testing.T) {
			l := ledgerIn(t, database.open(t))
			test(t, l, func(ctx context.Context, a *onceward.Attempt, work txWork, part ...string) (string, error) {
				effect := func(ctx context.Context, tx *sql.Tx) (string, error) { return "receipt", work(ctx, tx) }
				return onceward.InTx(ctx, a, l.DB, effect, part...)
			})
		})
	}
	t.Run("InTxOn", func(t *testing.T) {
		l := postgresLedger(t)
		test(t, l, func(ctx context.Context, a *onceward.Attempt, work txWork, part ...string) (string, error) {
			effect := func(ctx context.Context, tx *sql.Tx) (string, error) { return "receipt", work(ctx, tx) }
			return onceward.InTxOn(ctx, a, txClient{l.DB}, effect, part...)
		})
	})
	t.Run("pgx", func(t *testing.T) {
		l, pool := postgresLedger(t), openPool(t)
		test(t, l, func(ctx context.Context, a *onceward.Attempt, work txWork, part ...string) (string, error) {
			return oncewardpgx.InTx(ctx, a, pool, func(ctx context.Context, tx pgx.Tx) (string, error) {
				return "receipt", work(ctx, onceward.Pgx(tx))
			}, part...)
		})
	})
	t.Run("GORM", func(t *testing.T) {
		l := postgresLedger(t)
		db := l.gorm(true)
		test(t, l, func(ctx context.Context, a *onceward.Attempt, work txWork, part ...string) (string, error) {
			return oncewardgorm.InTx(ctx, a, db, func(tx *gorm.DB) (string, error) {
				return "receipt", work(tx.Statement.Context, tx.Statement.ConnPool.(onceward.Tx))
			}, part...)
		})
	})
}
