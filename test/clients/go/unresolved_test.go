package client_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
)

const shortLease = 100 * time.Millisecond

// outcomeOf is what a NotRun says; "" for any other error, or none.
func outcomeOf(err error) onceward.Outcome {
	if not := (*onceward.NotRun)(nil); errors.As(err, &not) {
		return not.Outcome
	}
	return ""
}

// hold ends an effect so that nobody knows whether it has happened, and returns once its lease is over.
func hold(t *testing.T, client *onceward.Client, key string) {
	t.Helper()
	fail := func(_ context.Context, attempt *onceward.Attempt) (string, error) {
		return "", errors.New("the answer timed out")
	}
	if _, err := onceward.Once(t.Context(), client, "charge", key, fail, onceward.LeaseTime(shortLease)); err == nil {
		t.Fatal("the effect did not fail")
	}
	eventually(t, "the end of the lease", func() bool {
		_, err := onceward.Once(t.Context(), client, "charge", key, fail, onceward.Wait(0))
		return outcomeOf(err) == onceward.Unresolved
	})
}

func TestWhoeverCanAskTheTargetNeedsNoOperator(t *testing.T) {
	for _, test := range []struct {
		name     string
		happened bool
		err      error
		want     string
		outcome  onceward.Outcome
	}{
		{"what has happened is returned", true, nil, "the first charge", ""},
		{"what has not happened runs", false, nil, "the second charge", ""},
		{"what is not known is held", false, errors.New("no connection"), "", onceward.Unresolved},
	} {
		t.Run(test.name, func(t *testing.T) {
			beside(t, func(t *testing.T, client *onceward.Client) {
				hold(t, client, keyOf(t))
				ask := onceward.Ask(func(_ context.Context, attempt *onceward.Attempt) (string, bool, error) {
					if attempt.Number != 1 || len(attempt.DownstreamKey()) != 64 {
						t.Errorf("asked about %+v", attempt)
					}
					return "the first charge", test.happened, test.err
				})
				charge := func(context.Context, *onceward.Attempt) (string, error) { return "the second charge", nil }
				for range 2 { // The second call is replayed, or refused again.
					got, err := onceward.Once(t.Context(), client, "charge", keyOf(t), charge, ask)
					if got != test.want || outcomeOf(err) != test.outcome || !errors.Is(err, test.err) {
						t.Errorf("got %q, %v", got, err)
					}
				}
			})
		})
	}
}

func TestATransactionThatFailsAfterAnAmbiguousStepIsHeld(t *testing.T) {
	db := databases[0].open(t)
	commit := func(tx *sql.Tx) error { return tx.Commit() } // So that the commit of InTx fails.
	for _, test := range []struct {
		name    string
		marked  bool
		end     func(*sql.Tx) error
		outcome onceward.Outcome
	}{
		{"without the mark or Repeatable", false, func(*sql.Tx) error { return errLost }, onceward.Unresolved},
		{"an error", true, func(*sql.Tx) error { return errLost }, onceward.Unresolved},
		{"an error of the commit", true, commit, onceward.Unresolved},
		{"the effect says that nothing has happened", true, func(*sql.Tx) error {
			return onceward.RetryableAfter(errLost, time.Millisecond)
		}, ""},
		{"the effect says that it has failed for good", true, func(*sql.Tx) error {
			return onceward.Fatal(errLost)
		}, onceward.Failed},
	} {
		t.Run(test.name, func(t *testing.T) {
			beside(t, func(t *testing.T, client *onceward.Client) {
				charge := func(ctx context.Context, attempt *onceward.Attempt) (string, error) {
					return onceward.InTx(ctx, attempt, db, func(_ context.Context, tx *sql.Tx) (string, error) {
						if attempt.Number > 1 {
							return "ran again", nil
						}
						if test.marked {
							attempt.AmbiguousFromHere()
						}
						return "", test.end(tx)
					})
				}
				lease := onceward.LeaseTime(shortLease)
				if _, err := onceward.Once(t.Context(), client, "charge", keyOf(t), charge, lease); err == nil {
					t.Error("the effect did not fail")
				}
				eventually(t, "the end of the attempt", func() bool {
					got, err := onceward.Once(t.Context(), client, "charge", keyOf(t), charge, onceward.Wait(0))
					outcome := outcomeOf(err)
					if outcome == onceward.InProgress || outcome == onceward.BackingOff {
						return false
					}
					if outcome != test.outcome || err == nil && got != "ran again" {
						t.Errorf("got %q, %v", got, err)
					}
					return true
				})
			})
		})
	}
}
