package onceward_test

import (
	"context"
	"database/sql"
	"errors"
	"log"
	"net/http"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
)

var (
	ctx    context.Context
	client *onceward.Client
	db     *sql.DB
	order  struct {
		ID    string
		Cents int64
	}
)

type Receipt struct{ Order string }

func charge(ctx context.Context, attempt *onceward.Attempt) (Receipt, error) {
	return Receipt{order.ID}, nil
}

func ExampleOnce() {
	receipt, err := onceward.Once(ctx, client, "charge", order.ID, charge, onceward.Fingerprint(order))
	if not := (*onceward.NotRun)(nil); errors.As(err, &not) {
		log.Print(not.Outcome, not.RetryAfter) // IN_PROGRESS 4s
	}
	log.Print(receipt.Order)
}

// The next call recovers from a crash at any point: the row that InTx writes shows whether the account was charged.
func ExampleInTx() {
	receipt, err := onceward.Once(ctx, client, "charge", order.ID,
		func(ctx context.Context, attempt *onceward.Attempt) (Receipt, error) {
			return onceward.InTx(ctx, attempt, db, func(ctx context.Context, tx *sql.Tx) (Receipt, error) {
				_, err := tx.ExecContext(ctx, `UPDATE accounts SET balance = balance - $1`, order.Cents)
				return Receipt{order.ID}, err
			})
		}, onceward.Repeatable(), onceward.Fingerprint(order))
	log.Print(receipt, err)
}

func ExampleHandle() {
	apply := func(ctx context.Context, attempt *onceward.Attempt) error { return nil }
	verdict := onceward.Handle(ctx, client, "apply", "message-1", apply, onceward.InOrder(order.ID, 1))
	switch verdict.Action {
	case onceward.Ack: // Processed, a duplicate, or stale. Err is set if it failed permanently.
	case onceward.Later: // Out of order, or in progress elsewhere: redeliver it after the Delay.
	case onceward.Dead: // Redelivery does not help; Err has the reason.
	}
}

// A restart replays finished steps, so their retention must outlast a step that waits for an operator.
func ExampleStep() {
	flow := client.Workflow("checkout", order.ID, onceward.Retention(90*24*time.Hour))
	payment, err := onceward.Step(ctx, flow, "pay", charge)
	log.Print(payment, err)
}

func ExampleClient_WithLease() {
	report := func(ctx context.Context, token uint64) error { return nil }
	err := client.WithLease(ctx, "nightly-report", 30*time.Second, func(ctx context.Context, lease onceward.Lease) error {
		return report(ctx, lease.Token) // The context ends with ErrLeaseLost as its cause.
	})
	log.Print(err)
}

func Example_http() {
	charges := http.NotFoundHandler()
	type userKey struct{} // Your authentication middleware runs first, and stores the verified user under this key.
	userOf := func(r *http.Request) string {
		user, _ := r.Context().Value(userKey{}).(string) // Without a user, the request gets 400.
		return user
	}
	http.Handle("POST /charges", oncewardhttp.IdempotencyKey(client, userOf)(charges))
}
