package client_test

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/onceward/onceward/clients/go"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"gorm.io/gorm"
)

func (l ledger) onceIn(tx onceward.Tx) func(context.Context, *onceward.Attempt) (string, error) {
	return func(ctx context.Context, a *onceward.Attempt) (string, error) {
		return onceward.OnceIn(ctx, a, tx, func(ctx context.Context) (string, error) { return "receipt", l.write(ctx, tx) })
	}
}

func TestSuccessIsStoredOnlyAfterTheCommit(t *testing.T) {
	type effect = func(context.Context, *onceward.Attempt) (string, error)
	pool := openPool(t)
	for name, transaction := range map[string]func(ledger, func(effect) error) error{
		"GORM": func(l ledger, body func(effect) error) error {
			return l.gorm(false).Transaction(func(tx *gorm.DB) error {
				return body(l.onceIn(tx.Statement.ConnPool.(onceward.Tx)))
			})
		},
		"pgx": func(l ledger, body func(effect) error) error {
			return pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error { return body(l.onceIn(onceward.Pgx(tx))) })
		},
		"pgx savepoint": func(l ledger, body func(effect) error) error {
			return pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
				return body(func(ctx context.Context, a *onceward.Attempt) (string, error) {
					savepoint := need(tx.Begin(ctx))
					return need(l.onceIn(onceward.Pgx(savepoint))(ctx, a)), savepoint.Commit(ctx)
				})
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, client, logged := postgresLedger(t), dial(t, onceward.Repeatable()), captureLogs(t)
			for index, afterwards := range []error{errBroken, nil, nil} {
				equal(t, transaction(l, func(pay effect) error {
					for range 2 { // The second call finds a row that is not committed either.
						equal(t, need(call(t, client, pay)), "receipt")
					}
					return afterwards
				}), afterwards)
				equal(t, l.rows(), min(index, 1))
			}
			equal(t, logged.count("still open"), 1)
			need(call(t, client, func(ctx context.Context, a *onceward.Attempt) (int, error) {
				return 0, transaction(l, func(pay effect) error {
					_, err := pay(ctx, a)
					return err
				})
			}))
			equal(t, recordOf(t).GetState(), oncewardv1.Record_SUCCEEDED)
			equal(t, l.rows(), 1)
		})
	}
}

func TestARollbackByTheContextIsNotMistakenForACommit(t *testing.T) {
	l := postgresLedger(t)
	ctx, disconnect := context.WithCancel(t.Context())
	defer disconnect()
	tx := need(l.BeginTx(ctx, nil))
	need(onceward.Once(ctx, dial(t), "pay", keyOf(t), func(ctx context.Context, a *onceward.Attempt) (string, error) {
		receipt, err := l.onceIn(tx)(ctx, a)
		disconnect()
		eventually(t, "the rollback", func() bool { return l.Stats().InUse == 0 })
		return receipt, err
	}, onceward.Repeatable()))
	equal(t, recordOf(t).GetState(), oncewardv1.Record_UNKNOWN)
}

func TestOnlyAHoldingOrderedCallInAnOpenTransactionNeedsAnOperator(t *testing.T) {
	for name, given := range map[string]options{"holding": nil, "repeatable": {onceward.Repeatable()}} {
		t.Run(name, func(t *testing.T) {
			l, client := postgresLedger(t), dial(t, onceward.InOrder(keyOf(t), 1))
			tx := need(l.Begin())
			defer tx.Rollback()
			_, err := call(t, client, l.onceIn(tx), given...)
			equal(t, strings.Contains(err.Error(), "`onceward resolve --retry`"), name == "holding")
		})
	}
}

func TestAnOrderedCallFailsInAnOpenTransaction(t *testing.T) {
	l, client := postgresLedger(t), dial(t, onceward.InOrder(keyOf(t), 1), onceward.Repeatable())
	tx := need(l.Begin())
	expect(t, errorOf(call(t, client, l.onceIn(tx))).Error(), "onceward: the effect returned without a confirmed commit")
	must(tx.Rollback())
	equal(t, need(client.Sequences().Get(t.Context(), keyOf(t))).GetLast(), 0)
	need(call(t, client, func(ctx context.Context, a attempt) (string, error) {
		tx := need(l.Begin())
		return need(l.onceIn(tx)(ctx, a)), tx.Commit()
	}))
	equal(t, need(client.Sequences().Get(t.Context(), keyOf(t))).GetLast(), 1)
	equal(t, l.rows(), 1)
}
