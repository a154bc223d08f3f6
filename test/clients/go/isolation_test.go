package client_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/onceward/onceward/clients/go"
)

func TestTwoAttemptsChargeOnceAtEveryIsolationLevel(t *testing.T) {
	for _, database := range databases[1:] {
		for _, level := range []sql.IsolationLevel{sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable} {
			t.Run(database.name+" "+level.String(), func(t *testing.T) {
				db, client, ctx := database.open(t), dial(t), t.Context()
				charged := 0
				charge := func(meanwhile func()) (kept string, err error) {
					_, err = onceward.Once(ctx, client, "isolated", keyOf(t),
						func(ctx context.Context, attempt *onceward.Attempt) (string, error) {
							tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: level})
							if err != nil {
								return "", onceward.Retryable(err)
							}
							defer tx.Rollback()
							// The transaction has its view of the data before it asks.
							if err := tx.QueryRowContext(ctx, `SELECT count(*) FROM onceward_effects`).Scan(new(int)); err != nil {
								return "", err
							}
							meanwhile()
							kept, err = onceward.OnceIn(ctx, attempt, tx, func(context.Context) (string, error) {
								charged++
								return fmt.Sprint("receipt ", charged), nil
							})
							if err != nil {
								return "", err
							}
							return kept, tx.Commit()
						})
					return kept, err
				}
				_, _ = charge(func() {
					forget(t, "isolated", keyOf(t))
					if _, err := charge(func() {}); err != nil {
						t.Error(err)
					}
				})
				forget(t, "isolated", keyOf(t))
				var kept string
				eventually(t, "another attempt", func() bool {
					var err error
					kept, err = charge(func() {})
					return err == nil
				})
				if kept != "receipt 1" || charged != 1 {
					t.Errorf("got %s, charged %d times", kept, charged)
				}
			})
		}
	}
}

func TestAReadOnlyDatabaseIsTriedAgain(t *testing.T) {
	for _, database := range databases[1:] {
		t.Run(database.name, func(t *testing.T) {
			db, client := database.open(t), dial(t, onceward.Repeatable())
			run := func(readOnly bool) (bool, error) {
				return onceward.Once(t.Context(), client, "replica", keyOf(t),
					func(ctx context.Context, attempt *onceward.Attempt) (bool, error) {
						tx, err := db.BeginTx(ctx, &sql.TxOptions{ReadOnly: readOnly})
						if err != nil {
							return false, err
						}
						defer tx.Rollback()
						return attempt.FirstTime(ctx, tx)
					})
			}
			if _, err := run(true); err == nil {
				t.Error("a read-only transaction was written to")
			}
			eventually(t, "another attempt", func() bool {
				first, err := run(false)
				var notRun *onceward.NotRun
				if err != nil && (!errors.As(err, &notRun) || notRun.Outcome != onceward.BackingOff) {
					t.Fatal(err)
				}
				return first
			})
		})
	}
}

func TestAContextThatEndsInTheTransactionLeavesNothing(t *testing.T) {
	for _, database := range databases {
		t.Run(database.name, func(t *testing.T) {
			db, client := database.open(t), dial(t, onceward.Repeatable())
			charged := 0
			charge := func(ctx context.Context, before func()) (int, error) {
				return onceward.Once(ctx, client, "ended", keyOf(t),
					func(ctx context.Context, attempt *onceward.Attempt) (int, error) {
						return onceward.InTx(ctx, attempt, db, func(context.Context, *sql.Tx) (int, error) {
							charged++
							before()
							return charged, nil
						})
					})
			}
			ctx, cancel := context.WithCancel(t.Context())
			if _, err := charge(ctx, cancel); !errors.Is(err, context.Canceled) {
				t.Errorf("got %v", err)
			}
			got := 0
			eventually(t, "another attempt", func() bool {
				var err error
				got, err = charge(t.Context(), func() {})
				return err == nil
			})
			if got != 2 {
				t.Errorf("got %d, want what the second attempt returned", got)
			}
		})
	}
}

func TestAConnectionKeepsItsPreparedStatements(t *testing.T) {
	open(t, "pgx", postgres(t))
	conn, err := pgx.Connect(t.Context(), postgres(t))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.Background())
	client := dial(t)
	for index := range 10 {
		for range 2 {
			_, err := onceward.Once(t.Context(), client, "prepared", fmt.Sprint(keyOf(t), index),
				func(ctx context.Context, attempt *onceward.Attempt) (kept int, err error) {
					err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
						kept, err = onceward.OnceIn(ctx, attempt, onceward.Pgx(tx), func(context.Context) (int, error) { return 1, nil })
						return err
					})
					return kept, errors.Join(err, onceward.RetryableAfter(errLost, time.Millisecond))
				})
			if !errors.Is(err, errLost) {
				t.Fatal(err)
			}
			time.Sleep(3 * time.Millisecond)
		}
	}
	var prepared int
	if err := conn.QueryRow(t.Context(), `SELECT count(*) FROM pg_prepared_statements`).Scan(&prepared); err != nil {
		t.Fatal(err)
	}
	if prepared > 5 {
		t.Errorf("10 effects left %d prepared statements", prepared)
	}
}
