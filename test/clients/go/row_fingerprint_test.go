package client_test

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/jmoiron/sqlx"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
	"github.com/onceward/onceward/clients/go/oncewardtest"
)

// charge pays with a new in-memory client if client is nil, as if the key's record had expired.
func charge(t *testing.T, client *onceward.Client, l ledger, run inTx, options ...onceward.Option) error {
	if client == nil {
		client = oncewardtest.New(t)
	}
	_, err := call(t, client, func(ctx context.Context, a *onceward.Attempt) (string, error) {
		return run(ctx, a, l.write)
	}, append(options, onceward.Repeatable())...)
	return err
}

func TestTheRowOfADifferentRequestIsAMismatch(t *testing.T) {
	eachInTx(t, func(t *testing.T, l ledger, run inTx) {
		client := dial(t)
		equal(t, charge(t, nil, l, run, onceward.Fingerprint(1)), nil)
		equal(t, outcomeOf(charge(t, client, l, run, onceward.Fingerprint(999))), onceward.Mismatch)
		_, err := call(t, client, func(ctx context.Context, a *onceward.Attempt) (string, error) {
			_, _ = run(ctx, a, l.write)
			return "the error was ignored", nil
		}, onceward.Repeatable(), onceward.Fingerprint(999))
		equal(t, outcomeOf(err), onceward.Mismatch)
		equal(t, charge(t, client, l, run, onceward.Fingerprint(1)), nil)
		equal(t, l.rows(), 1)
	})
}

func TestARowWithoutAFingerprintAnswersEveryRequest(t *testing.T) {
	eachInTx(t, func(t *testing.T, l ledger, run inTx) {
		equal(t, charge(t, nil, l, run), nil)
		equal(t, charge(t, nil, l, run, onceward.Fingerprint(999)), nil)
		equal(t, charge(t, nil, l, run, onceward.Fingerprint(1)), nil)
		equal(t, l.rows(), 1)
	})
}

func TestADeletedRowIsReplacedWithItsFingerprint(t *testing.T) {
	eachInTx(t, func(t *testing.T, l ledger, run inTx) {
		id := need(call(t, oncewardtest.New(t), func(_ context.Context, a *onceward.Attempt) (string, error) {
			return a.DownstreamKey(), nil
		}))
		equal(t, charge(t, nil, l, run, onceward.Fingerprint(1)), nil)
		need(l.Exec(`DELETE FROM onceward_effects WHERE id = '` + id + `'`))
		for range 2 {
			equal(t, charge(t, nil, l, run, onceward.Fingerprint(2)), nil)
		}
		equal(t, outcomeOf(charge(t, nil, l, run, onceward.Fingerprint(1))), onceward.Mismatch)
		equal(t, l.rows(), 2)
	})
}

// The values of docs/reference/effect-rows.md.
func TestTheFingerprintRowHasTheFormatOfAllClients(t *testing.T) {
	l := ledgerIn(t, databases[0].open(t))
	need(onceward.Once(t.Context(), oncewardtest.New(t), "charge", "order-19",
		func(ctx context.Context, a *onceward.Attempt) (string, error) {
			return onceward.InTx(ctx, a, l.DB, l.pay)
		}, onceward.Fingerprint(1)))
	var digest string
	id := "77655167d27749592acfbc39a2a17863d1f295a11b39978569cfd10c5573af1a"
	must(l.QueryRow(`SELECT result FROM onceward_effects WHERE id = $1`, id).Scan(&digest))
	equal(t, digest, "24644d2d38b9bc04d8758290d4b77bbab3fca209ae22cae7331b4ef2037b49b3")
}

func TestTheMiddlewareRejectsTheRowOfADifferentRequest(t *testing.T) {
	l := postgresLedger(t)
	shopWith := func(client *onceward.Client) *shop {
		guarded := oncewardhttp.IdempotencyKey(client, oneUser, oncewardhttp.With(onceward.Repeatable()))
		return serve(t, guarded(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			receipt, err := onceward.InTx(r.Context(), onceward.AttemptFrom(r.Context()), l.DB, l.pay)
			if err != nil {
				w.WriteHeader(http.StatusInternalServerError)
			}
			_, _ = io.WriteString(w, receipt)
		})))
	}
	before, after := shopWith(oncewardtest.New(t)), shopWith(dial(t))
	post := func(s *shop, body string) string {
		response, _ := s.post(t, "/", "user", keyOf(t), body)
		return response
	}
	equal(t, post(before, "1"), "200 receipt")
	expect(t, post(after, "999"), "422 ")
	equal(t, post(after, "1"), "200 receipt")
	equal(t, l.rows(), 1)
}

// execOnly has just the methods that the interface Tx requires.
type execOnly struct{ onceward.Tx }

func TestATransactionThatCannotReadIsRejectedBeforeTheEffect(t *testing.T) {
	l := postgresLedger(t)
	_, err := call(t, dial(t), func(ctx context.Context, a *onceward.Attempt) (string, error) {
		return onceward.InTxWith(ctx, a, l.DB, func(context.Context) (*sql.Tx, onceward.Tx, error) {
			tx, err := l.Begin()
			return tx, execOnly{tx}, err
		}, l.pay)
	})
	expect(t, fmt.Sprint(err), "give it the QueryContext method")
	equal(t, l.rows(), 0)
}

func TestFirstTimeStillTakesATransactionThatCannotRead(t *testing.T) {
	l := postgresLedger(t)
	for _, want := range []bool{true, false} {
		equal(t, want, need(call(t, oncewardtest.New(t), func(ctx context.Context, a *onceward.Attempt) (bool, error) {
			tx := need(l.Begin())
			return need(a.FirstTime(ctx, execOnly{tx})), tx.Commit()
		}, onceward.Fingerprint(1))))
	}
}

func TestALibraryThatTheClientDoesNotKnowStoresOnlyWhatItCommits(t *testing.T) {
	l, client := postgresLedger(t), dial(t, onceward.Repeatable())
	db := sqlx.NewDb(l.DB, "pgx")
	outer := db.MustBegin()
	equal(t, need(call(t, client, l.onceIn(outer))), "receipt")
	must(outer.Rollback())
	equal(t, l.rows(), 0)
	pay := func(ctx context.Context, a *onceward.Attempt) (string, error) {
		return onceward.InTxWith(ctx, a, db, func(ctx context.Context) (*sql.Tx, onceward.Tx, error) {
			tx := db.MustBeginTx(ctx, nil)
			return tx.Tx, tx, nil
		}, l.pay)
	}
	for _, client := range []*onceward.Client{client, oncewardtest.New(t)} {
		equal(t, need(call(t, client, pay)), "receipt")
	}
	equal(t, l.rows(), 1)
}
