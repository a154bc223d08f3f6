package client_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardtest"
)

// recovery.md shows these three functions; ../recipes.test.ts checks that it does. Each gets a duplicate, also
// concurrently, and then a different effect on the same entity.

func debit(ctx context.Context, client *onceward.Client, db *sql.DB, payment Debit) (int64, error) {
	write := func(ctx context.Context, tx *sql.Tx) (balance int64, err error) {
		const update = `UPDATE accounts SET cents = cents - $1 WHERE id = $2 AND cents >= $1 RETURNING cents`
		err = tx.QueryRowContext(ctx, update, payment.Cents, payment.Account).Scan(&balance)
		if errors.Is(err, sql.ErrNoRows) {
			err = onceward.Fatal(errors.New("no such account, or insufficient funds"))
		}
		return balance, err
	}
	effect := func(ctx context.Context, attempt *onceward.Attempt) (int64, error) {
		return onceward.InTx(ctx, attempt, db, write)
	}
	fingerprint := onceward.Fingerprint([]any{payment.Account, payment.Cents})
	return onceward.Once(ctx, client, "debit", payment.ID, effect, fingerprint, onceward.Repeatable(),
		onceward.RetryWindow(0)) // The effect row makes a late retry safe too.
}

func sendRefund(ctx context.Context, client *onceward.Client, provider Provider, refund Refund) (string, error) {
	send := func(ctx context.Context, attempt *onceward.Attempt) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, 20*time.Second) // Detached removes the caller's deadline.
		defer cancel()
		return provider.Refund(ctx, refund.Charge, refund.Cents, attempt.DownstreamKey("refund"))
	}
	fingerprint := onceward.Fingerprint([]any{refund.Charge, refund.Cents})
	return onceward.Once(ctx, client, "refund", refund.ID, send, fingerprint, onceward.Repeatable(),
		onceward.Retention(90*24*time.Hour), onceward.Detached())
}

func checkOut(ctx context.Context, client *onceward.Client, provider Provider, checkout Checkout) error {
	fingerprint := onceward.Fingerprint([]any{checkout.Card, checkout.Cents, checkout.Parcels})
	flow := client.Workflow("checkout", checkout.ID, fingerprint, onceward.Detached())
	charge := func(ctx context.Context, attempt *onceward.Attempt) (string, error) {
		return provider.Charge(ctx, checkout.Card, checkout.Cents, attempt.DownstreamKey("charge"))
	}
	if _, err := onceward.Step(ctx, flow, "charge", charge); err != nil {
		return err
	}
	for index, parcel := range checkout.Parcels {
		ship := func(ctx context.Context, attempt *onceward.Attempt) (string, error) {
			return provider.Ship(ctx, parcel, attempt.DownstreamKey("ship"))
		}
		if _, err := onceward.Step(ctx, flow, fmt.Sprint("ship-", index), ship); err != nil {
			return err
		}
	}
	return nil
}

type Debit struct {
	ID             string
	Account, Cents int64
}

type Refund struct {
	ID, Charge string
	Cents      int64
}

type Checkout struct {
	ID, Card string
	Cents    int64
	Parcels  []string
}

// Provider writes a row for every request that it executes.
type Provider struct {
	*sql.DB
	failing  string // The kind of request that fails.
	executes bool   // Whether it fails after executing, as with a 500, or before, as with a 429 or 503.
}

var (
	errProvider = errors.New("the provider failed")
	errDeclined = errors.New("the card was declined")
)

func (p Provider) request(ctx context.Context, kind, reference string) (string, error) {
	if kind == p.failing && !p.executes {
		return "", errProvider
	}
	_, err := p.ExecContext(ctx, `INSERT INTO requests SELECT $1, $2 FROM pg_sleep(0.05)`, kind, reference)
	if kind == p.failing {
		return "", errProvider
	}
	return reference, err
}

func (p Provider) Refund(ctx context.Context, _ string, _ int64, key string) (string, error) {
	return p.request(ctx, "refund", key)
}

func (p Provider) Charge(ctx context.Context, _ string, _ int64, reference string) (string, error) {
	if p.failing == "card" {
		return "", errDeclined
	}
	return p.request(ctx, "charge", reference)
}

func (p Provider) Ship(ctx context.Context, _, reference string) (string, error) {
	return p.request(ctx, "ship", reference)
}

// count returns the number of requests of a kind, and of their different references.
func (p Provider) count(kind string) (counts [2]int) {
	const query = `SELECT count(*), count(DISTINCT reference) FROM requests WHERE kind = $1`
	must(p.QueryRow(query, kind).Scan(&counts[0], &counts[1]))
	return counts
}

// duplicate makes the call four times concurrently, and once more afterwards.
func duplicate(t *testing.T, call func() error) {
	var all sync.WaitGroup
	failures := make([]error, 4)
	for index := range failures {
		all.Go(func() { failures[index] = call() })
	}
	all.Wait()
	equal(t, errors.Join(append(failures, call())...), nil)
}

func errorOf[T any](_ T, err error) error { return err }

func recipeTables(t *testing.T) *sql.DB {
	need(open(t, "pgx", postgres(t)).Exec(`DROP SCHEMA IF EXISTS recipes CASCADE; CREATE SCHEMA recipes`))
	db := open(t, "pgx", postgres(t)+" search_path=recipes")
	need(db.Exec(`CREATE TABLE requests (kind TEXT, reference TEXT);
		CREATE TABLE accounts (id INT, cents INT); INSERT INTO accounts VALUES (1, 1000), (2, 1000)`))
	return db
}

func TestTheDocumentedRecipesRunEachEffectOnce(t *testing.T) {
	expectNoWarning(t)
	ctx, client, db := t.Context(), dial(t), recipeTables(t)
	provider, parcels, id := Provider{DB: db}, []string{"a", "b", "c"}, ""
	for number := 1; number <= 2; number++ {
		id = fmt.Sprint(keyOf(t), " ", number)
		duplicate(t, func() error { return errorOf(debit(ctx, client, db, Debit{id, 1, 100})) })
		var balances string
		must(db.QueryRow(`SELECT string_agg(cents::text, ' ' ORDER BY id) FROM accounts`).Scan(&balances))
		equal(t, balances, fmt.Sprint(1000-100*number, 1000))

		duplicate(t, func() error { return errorOf(sendRefund(ctx, client, provider, Refund{id, "charge-1", 100})) })
		equal(t, provider.count("refund"), [2]int{number, number})

		duplicate(t, func() error { return checkOut(ctx, client, provider, Checkout{id, "card-1", 100, parcels}) })
		equal(t, provider.count("charge"), [2]int{number, number})
		equal(t, provider.count("ship"), [2]int{3 * number, 3 * number})
	}
	for _, err := range []error{
		errorOf(debit(ctx, client, db, Debit{id, 2, 100})),
		errorOf(sendRefund(ctx, client, provider, Refund{id, "charge-1", 200})),
		checkOut(ctx, client, provider, Checkout{id, "card-2", 100, parcels}),
	} {
		equal(t, onceward.Verdict{Err: err}.Outcome(), onceward.Mismatch)
	}
	missing := errorOf(debit(ctx, client, db, Debit{id + " missing", 3, 100}))
	equal(t, onceward.Verdict{Err: missing}.Outcome(), onceward.Failed)
}

func TestTheDocumentedRecipesSurviveAFailingProvider(t *testing.T) {
	for executed, executes := range []bool{false, true} {
		for _, kind := range []string{"refund", "charge", "ship"} {
			t.Run(fmt.Sprint(kind, " ", executes), func(t *testing.T) {
				expectNoWarning(t)
				client, provider := oncewardtest.New(t), Provider{DB: recipeTables(t)}
				run := func(provider Provider) error {
					if kind == "refund" {
						return errorOf(sendRefund(t.Context(), client, provider, Refund{"1", "charge-1", 100}))
					}
					return checkOut(t.Context(), client, provider, Checkout{"1", "card-1", 100, []string{"a"}})
				}
				equal(t, errors.Is(run(Provider{provider.DB, kind, executes}), errProvider), true)
				oncewardtest.AdvanceTime(client, time.Hour)
				if kind == "refund" {
					equal(t, run(provider), nil)
					equal(t, provider.count(kind), [2]int{executed + 1, 1})
					return
				}
				equal(t, onceward.Verdict{Err: run(provider)}.Outcome(), onceward.Unresolved)
				want := map[string][2]int{"charge": {executed, 0}, "ship": {1, executed}}[kind]
				equal(t, [2]int{provider.count("charge")[0], provider.count("ship")[0]}, want)
			})
		}
	}
}

func TestTheDocumentedDebitSurvivesACrashWithAnExactBalance(t *testing.T) {
	expectNoWarning(t)
	client, db := oncewardtest.New(t), recipeTables(t)
	pay := func(id string) error { return errorOf(debit(t.Context(), client, db, Debit{id, 1, 1000})) }
	crash := oncewardtest.CrashAfterEffect(client)
	equal(t, pay("first") != nil && crash.Happened(), true)
	equal(t, pay("first"), nil)
	equal(t, onceward.Verdict{Err: pay("second")}.Outcome(), onceward.Failed)
	var balance int
	must(db.QueryRow(`SELECT cents FROM accounts WHERE id = 1`).Scan(&balance))
	equal(t, balance, 0)
}
