package client_test

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"testing"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
)

func TestAnErrorResponseAfterADatabaseFailureIsNotStored(t *testing.T) {
	raise := func(state string) string { return "DO $$ BEGIN RAISE SQLSTATE '" + state + "'; END $$" }
	const deferred = "CREATE TEMP TABLE twice (n INT UNIQUE INITIALLY DEFERRED); INSERT INTO twice VALUES (1), (1)"
	const sqlite, postgres, mariadb = 0, 1, 2
	for _, c := range []struct {
		name, statement string
		database, retry int
	}{
		{"a conflict", raise("40001"), postgres, 200},
		{"a lock timeout", raise("55P03"), postgres, 200},
		{"a lost connection", "SELECT pg_terminate_backend(pg_backend_pid()), pg_sleep(60)", postgres, 200},
		{"a failed commit", deferred, postgres, 200},
		{"a lock timeout of MariaDB", "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1205", mariadb, 200},
		{"a constraint", raise("23505"), postgres, 423},
		{"a constraint of SQLite", "INSERT INTO onceward_effects (id) VALUES (NULL)", sqlite, 423},
	} {
		t.Run(c.name, func(t *testing.T) {
			db, statement := databases[c.database].open(t), c.statement
			post := guarded(t, func(w http.ResponseWriter, r *http.Request) {
				_, err := onceward.InTx(r.Context(), onceward.AttemptFrom(r.Context()), db,
					func(ctx context.Context, tx *sql.Tx) (string, error) {
						_, err := tx.ExecContext(ctx, statement)
						return "paid", err
					})
				if statement = "SELECT 1"; err != nil {
					w.WriteHeader(http.StatusLocked)
				}
			}, oncewardhttp.With(onceward.Repeatable()), oncewardhttp.OnAmbiguous(oncewardhttp.Store))
			equal(t, post(keyOf(t)).StatusCode, http.StatusLocked)
			equal(t, post(keyOf(t)).StatusCode, c.retry)
		})
	}
}

func TestACaughtSQLErrorIsReportedAsAnAbortedTransaction(t *testing.T) {
	db := open(t, "pgx", postgres(t))
	_, err := call(t, dial(t), func(ctx context.Context, a *onceward.Attempt) (string, error) {
		return onceward.InTx(ctx, a, db, func(ctx context.Context, tx *sql.Tx) (string, error) {
			_, _ = tx.ExecContext(ctx, "SELECT 1 / 0")
			_, err := a.FirstTime(ctx, tx, "mail")
			expect(t, fmt.Sprint(err), "an earlier SQL error aborted the transaction")
			return "paid", nil
		})
	})
	expect(t, fmt.Sprint(err), "an earlier SQL error aborted the transaction")
}
