// This is a module of its own because its client is generated before the test runs.
package ent_test

//go:generate go tool ent generate --feature sql/execquery --target ./generated ./schema

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"testing"

	entsql "entgo.io/ent/dialect/sql"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardtest"
	ent "github.com/onceward/onceward/test/clients/go/ent/generated"
)

func open(t *testing.T) *ent.Client {
	db, err := sql.Open("pgx", "host="+os.Getenv("TEST_POSTGRES")+" user=test dbname=postgres search_path=ent")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	tables := `CREATE SCHEMA ent; CREATE TABLE payments (id SERIAL, ref TEXT); ` + onceward.Schema
	if _, err := db.Exec(tables); err != nil {
		t.Fatal(err)
	}
	return ent.NewClient(ent.Driver(entsql.OpenDB("postgres", db)))
}

func TestAnEntTransactionPaysOnceWhateverIsLost(t *testing.T) {
	db, rollbacks := open(t), 0
	// Each call has a new in-memory client, as if the process had crashed before Complete.
	pay := func(amount int, failure error) (int, error) {
		return onceward.Once(t.Context(), oncewardtest.New(t), "charge", "order-17",
			func(ctx context.Context, attempt *onceward.Attempt) (int, error) {
				return onceward.InTxOn(ctx, attempt, db, func(ctx context.Context, tx *ent.Tx) (int, error) {
					tx.OnRollback(func(next ent.Rollbacker) ent.Rollbacker { rollbacks++; return next })
					return tx.Payment.Create().SetRef("order-17").SaveX(ctx).ID, failure
				})
			}, onceward.Repeatable(), onceward.Fingerprint(amount))
	}
	broken := errors.New("broken on purpose")
	if _, err := pay(1, broken); !errors.Is(err, broken) {
		t.Fatal(err)
	}
	for range 2 {
		if id, err := pay(1, nil); id != 2 || err != nil {
			t.Fatalf("got %d and %v, want the receipt of the first commit", id, err)
		}
	}
	var notRun *onceward.NotRun
	if _, err := pay(999, nil); !errors.As(err, &notRun) || notRun.Outcome != onceward.Mismatch {
		t.Errorf("got %v, want a mismatch", err)
	}
	if rows := db.Payment.Query().CountX(t.Context()); rows != 1 || rollbacks != 1 {
		t.Errorf("got %d rows and %d rollback hooks, want one of each", rows, rollbacks)
	}
}
