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
	ctx     context.Context
	client  *onceward.Client
	db      *sql.DB
	payment struct {
		ID, Email      string
		Account, Cents int64
	}
	mailer interface {
		Send(ctx context.Context, to, reference string) (id string, err error)
	}
)

type Receipt struct{ Payment string }

func charge(ctx context.Context, attempt *onceward.Attempt) (Receipt, error) {
	return Receipt{payment.ID}, nil
}

func ExampleOnce() {
	receipt, err := onceward.Once(ctx, client, "charge", payment.ID, charge, onceward.Fingerprint(payment))
	var notRun *onceward.NotRun
	var notStored *onceward.NotStored
	switch {
	case err == nil:
		log.Print(receipt.Payment)
	case errors.As(err, &notRun): // There is no receipt, but an earlier call may have charged.
		log.Println(notRun.Outcome, notRun.RetryAfter) // IN_PROGRESS 4s
	case errors.As(err, &notStored): // The effect ran, but its receipt or its Fatal error may not be stored.
		log.Println(notStored.Outcome, err)
	default: // The effect's own error. Unless the effect returned Retryable or Fatal, it may have charged.
		log.Print(err)
	}
}

func ExampleOnce_mail() {
	// One mail per payment. After a crash, the key is held until an operator resolves it. To find out whether the
	// mail was sent, the operator searches the mail provider for the downstream key.
	send := func(ctx context.Context, attempt *onceward.Attempt) (string, error) {
		return mailer.Send(ctx, payment.Email, attempt.DownstreamKey("mail"))
	}
	mailID, err := onceward.Once(ctx, client, "receipt", payment.ID, send,
		onceward.Fingerprint(map[string]string{"email": payment.Email}), onceward.Retention(90*24*time.Hour))
	log.Print(mailID, err)
}

// The next call recovers from a crash at any point: the row that InTx writes shows whether the account was debited.
func ExampleInTx() {
	write := func(ctx context.Context, tx *sql.Tx) (balance int64, err error) {
		err = tx.QueryRowContext(ctx, `UPDATE accounts SET cents = cents - $1 WHERE id = $2 RETURNING cents`,
			payment.Cents, payment.Account).Scan(&balance)
		if errors.Is(err, sql.ErrNoRows) {
			err = onceward.Fatal(errors.New("no such account"))
		}
		return balance, err
	}
	effect := func(ctx context.Context, attempt *onceward.Attempt) (int64, error) {
		return onceward.InTx(ctx, attempt, db, write)
	}
	log.Print(onceward.Once(ctx, client, "debit", payment.ID, effect, onceward.Fingerprint(payment), onceward.Repeatable()))
}

func ExampleHandle() {
	ship := func(ctx context.Context, attempt *onceward.Attempt) error { return nil }
	verdict := onceward.Handle(ctx, client, "ship", "event-1", ship, onceward.RetryFor(onceward.Forever))
	switch outcome := verdict.Outcome(); {
	case verdict.Action == onceward.Later: // The context has ended. Stop, and do not acknowledge the message.
	case outcome == onceward.Refused: // For an invalid option, stop. For an invalid key, store a dead letter.
	case verdict.Action == onceward.Dead, outcome == onceward.Failed: // Store a dead letter, and then acknowledge.
	default: // Acknowledge the message.
	}
}

// A restarted workflow gets the stored results of its finished steps, which are kept for 90 days.
func ExampleStep() {
	flow := client.Workflow("checkout", "checkout-17", onceward.Fingerprint(payment))
	log.Print(onceward.Step(ctx, flow, "charge", charge))
}

// A lease prevents overlap, not repetition: the next holder runs its function too.
func ExampleClient_WithLease() {
	// update stands for your code. It writes the token to the account first, and only then reads the account.
	update := func(ctx context.Context, token uint64) error { return nil }
	err := client.WithLease(ctx, "account/17", 30*time.Second, func(ctx context.Context, lease onceward.Lease) error {
		return update(ctx, lease.Token) // Losing the lease ends the context, with ErrLeaseLost as its cause.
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
