package client_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardgorm"
	"github.com/onceward/onceward/clients/go/oncewardpgx"
	"github.com/onceward/onceward/clients/go/oncewardtest"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"
	"gorm.io/gorm"
)

func recordOf(t *testing.T) *oncewardv1.Record {
	request := &oncewardv1.GetRequest{Address: &oncewardv1.RecordAddress{Operation: "pay", Key: keyOf(t)}}
	return need(oncewardv1.NewIdempotencyServiceClient(connect(t)).Get(t.Context(), request)).Record
}

func TestASecondTransactionNeedsAPartName(t *testing.T) {
	eachInTx(t, func(t *testing.T, l ledger, run inTx) {
		client := oncewardtest.New(t, onceward.Repeatable())
		transfer := func(part ...string) error {
			_, err := call(t, client, func(ctx context.Context, a *onceward.Attempt) (string, error) {
				need(run(ctx, a, l.write))
				return run(ctx, a, l.write, part...)
			})
			return err
		}
		for range 2 { // The first attempt writes the row, the second finds it.
			expect(t, fmt.Sprint(transfer()), "name the parts")
			equal(t, l.rows(), 1)
		}
		equal(t, transfer("credit"), nil)
		equal(t, l.rows(), 2)
	})
}

func TestANestedInTxIsRejectedInsteadOfDeadlocking(t *testing.T) {
	eachInTx(t, func(t *testing.T, l ledger, run inTx) {
		_, err := call(t, dial(t), func(ctx context.Context, a *onceward.Attempt) (string, error) {
			return run(ctx, a, func(ctx context.Context, _ onceward.Tx) error {
				_, err := run(ctx, a, l.write)
				return err
			})
		})
		expect(t, fmt.Sprint(err), "name the parts")
		equal(t, l.rows(), 0)
	})
}

func TestTwoDatabasesNeedNoPartNames(t *testing.T) {
	for _, database := range databases {
		t.Run(database.name, func(t *testing.T) {
			one, name := ledgerIn(t, database.open(t)), fmt.Sprint("second", startedAt)
			other := database.open(t) // SQLite gets a new file.
			switch database.name {
			case "postgres":
				need(one.Exec("CREATE DATABASE " + name))
				other = open(t, "pgx", postgres(t)+" dbname="+name)
			case "mariadb":
				need(one.Exec("CREATE DATABASE " + name))
				other = open(t, "mysql", "root@unix("+variable(t, "TEST_MARIADB")+"/socket)/"+name)
			}
			two := ledgerIn(t, other)
			both := func(ctx context.Context, a *onceward.Attempt) (string, error) {
				need(onceward.InTx(ctx, a, one.DB, one.pay))
				return onceward.InTx(ctx, a, two.DB, two.pay)
			}
			equal(t, attempts(t, dial(t), keyOf(t), both, both), "receipt")
			equal(t, [2]int{one.rows(), two.rows()}, [2]int{1, 1})
		})
	}
}

// lostCommit is a transaction whose COMMIT succeeds, but whose response is lost.
type lostCommit struct{ *sql.Tx }

func (tx lostCommit) Commit() error { return errors.Join(tx.Tx.Commit(), errBroken) }

func TestAnAttemptMayRetryAFailedTransaction(t *testing.T) {
	l := postgresLedger(t)
	got, err := call(t, dial(t), func(ctx context.Context, a *onceward.Attempt) (string, error) {
		_, err := onceward.InTx(ctx, a, l.DB, func(context.Context, *sql.Tx) (string, error) { return "", errBroken })
		equal(t, err, errBroken)
		_, err = onceward.InTxWith(ctx, a, l.DB, func(context.Context) (*sql.Tx, onceward.Tx, error) {
			tx, err := l.Begin()
			return tx, lostCommit{tx}, err
		}, l.pay)
		equal(t, errors.Is(err, errBroken), true)
		return onceward.InTx(ctx, a, l.DB, l.pay)
	})
	equal(t, need(got, err), "receipt")
	equal(t, l.rows(), 1)
}

func TestARollbackIsRetryableOnlyUnderRepeatable(t *testing.T) {
	for want, options := range map[oncewardv1.Record_State][]onceward.Option{
		oncewardv1.Record_IN_PROGRESS: nil, oncewardv1.Record_RETRYABLE: {onceward.Repeatable()},
	} {
		t.Run(want.String(), func(t *testing.T) {
			eachInTx(t, func(t *testing.T, l ledger, run inTx) {
				_, err := call(t, dial(t), func(ctx context.Context, a *onceward.Attempt) (string, error) {
					return run(ctx, a, func(ctx context.Context, tx onceward.Tx) error {
						return errors.Join(l.write(ctx, tx), errBroken)
					})
				}, options...)
				equal(t, errors.Is(err, errBroken), true)
				equal(t, recordOf(t).GetState(), want)
				equal(t, l.rows(), 0)
			})
		})
	}
}

func TestAnEffectThatHidesItsRowGetsTheWayThatWorks(t *testing.T) {
	for cause, statement := range map[string]string{
		"does not exist":        "SET LOCAL search_path = nothing",
		"permission denied":     "SET LOCAL ROLE pg_monitor",
		"the transaction ended": "CREATE TEMP TABLE onceward_effects (id TEXT, result TEXT)",
	} {
		t.Run(cause, func(t *testing.T) {
			l := postgresLedger(t)
			_, err := call(t, dial(t), func(ctx context.Context, a *onceward.Attempt) (string, error) {
				return onceward.InTx(ctx, a, l.DB, func(ctx context.Context, tx *sql.Tx) (string, error) {
					receipt := need(l.pay(ctx, tx))
					need(tx.ExecContext(ctx, statement))
					return receipt, nil
				})
			})
			expect(t, fmt.Sprint(err), cause)
			expect(t, fmt.Sprint(err), "sets search_path or the role")
			equal(t, l.rows(), 0)
		})
	}
}

func TestAnEffectThatEndsItsTransactionHasAnUnknownOutcome(t *testing.T) {
	for name, end := range map[string]txWork{
		"commit":   func(_ context.Context, tx onceward.Tx) error { return need(onceward.Retryable(errBroken), tx.Commit()) },
		"rollback": func(_ context.Context, tx onceward.Tx) error { return tx.Rollback() },
		"SQL": func(ctx context.Context, tx onceward.Tx) error {
			_, err := tx.ExecContext(ctx, "ROLLBACK")
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			eachInTx(t, func(t *testing.T, _ ledger, run inTx) {
				effect := func(ctx context.Context, a *onceward.Attempt) (string, error) { return run(ctx, a, end) }
				_, err := call(t, dial(t), effect, onceward.Repeatable())
				expect(t, fmt.Sprint(err), "do not commit or roll back")
				equal(t, recordOf(t).GetState(), oncewardv1.Record_UNKNOWN)
			})
		})
	}
}

func TestAnIgnoredSQLErrorNeverYieldsAReceiptWithoutARow(t *testing.T) {
	eachInTx(t, func(t *testing.T, l ledger, run inTx) {
		_, err := call(t, dial(t), func(ctx context.Context, a *onceward.Attempt) (string, error) {
			return run(ctx, a, func(ctx context.Context, tx onceward.Tx) error {
				defer tx.ExecContext(ctx, "DELETE FROM no_such_table")
				return l.write(ctx, tx)
			})
		})
		equal(t, err == nil, l.rows() == 1)
	})
}

func TestWrongArgumentsAreRejectedBeforeAnyWrite(t *testing.T) {
	l, conn := postgresLedger(t), need(openPool(t).Acquire(t.Context()))
	defer conn.Release()
	defer need(conn.Begin(t.Context())).Rollback(t.Context())
	begun := l.gorm(false).Begin()
	defer begun.Rollback()
	pay := func(tx *gorm.DB) (int, error) { return 1, tx.Exec(l.insert).Error }
	need(call(t, dial(t), func(ctx context.Context, a *onceward.Attempt) (int, error) {
		expect(t, fmt.Sprint(oncewardgorm.InTx(ctx, a, begun, pay)), "use oncewardgorm.OnceIn")
		expect(t, fmt.Sprint(oncewardgorm.OnceIn(ctx, a, l.gorm(true), pay)), "use oncewardgorm.InTx")
		expect(t, fmt.Sprint(onceward.InTx(ctx, nil, l.DB, l.pay)), "oncewardhttp.Required()")
		nothing := func(context.Context, pgx.Tx) (int, error) { return 1, nil }
		expect(t, fmt.Sprint(oncewardpgx.InTx(ctx, a, conn, nothing)), "already in a transaction")
		return 0, nil
	}))
	equal(t, l.rows(), 0)
}

func TestGORMPreparesOneInsertForAllKeys(t *testing.T) {
	db := postgresLedger(t).gorm(true)
	need(call(t, dial(t), func(ctx context.Context, a *onceward.Attempt) (int, error) {
		return 0, db.Transaction(func(tx *gorm.DB) error {
			for part := range 5 {
				need(a.FirstTime(ctx, tx.Statement.ConnPool.(onceward.Tx), fmt.Sprint(part)))
			}
			return nil
		})
	}))
	equal(t, strings.Count(fmt.Sprint(db.ConnPool.(*gorm.PreparedStmtDB).Stmts.Keys()), "INSERT"), 1)
	equal(t, recordOf(t).GetState(), oncewardv1.Record_SUCCEEDED)
}

func TestOnceInAcceptsABunTransaction(t *testing.T) {
	l, client := postgresLedger(t), dial(t, onceward.Repeatable())
	db := bun.NewDB(l.DB, pgdialect.New())
	pay := func(ctx context.Context, a *onceward.Attempt) (receipt int, err error) {
		must(db.RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) (err error) {
			receipt, err = onceward.OnceIn(ctx, a, tx, func(ctx context.Context) (int, error) {
				return a.Number, l.write(ctx, tx)
			})
			return err
		}))
		if a.Number == 1 {
			return 0, errBroken // After the commit, so the retry reads the row.
		}
		return receipt, nil
	}
	expect(t, fmt.Sprint(call(t, client, pay)), errBroken.Error())
	equal(t, need(call(t, client, pay)), 1)
	equal(t, l.rows(), 1)
}
