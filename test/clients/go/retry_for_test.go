package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
)

func TestRetryForReturnsTheLastVerdictWhenCancelled(t *testing.T) {
	beside(t, func(t *testing.T, client *onceward.Client) {
		ctx, cancel := context.WithCancel(t.Context())
		verdict := onceward.Handle(ctx, client, "apply", keyOf(t), func(context.Context, *onceward.Attempt) error {
			time.AfterFunc(50*time.Millisecond, cancel)
			return onceward.RetryableAfter(errors.New("no connection"), time.Hour)
		}, onceward.RetryFor(onceward.Forever))
		if verdict.Action != onceward.Later || verdict.Outcome() != onceward.RetryableError {
			t.Errorf("got %v %v, want Later RETRYABLE", verdict.Action, verdict.Outcome())
		}
	})
}

func TestRetryForRetriesOnlyCompleteAfterAKnownOutcome(t *testing.T) {
	for want, outcome := range map[onceward.Outcome]error{onceward.Done: nil, onceward.Failed: onceward.Fatal(errBroken)} {
		t.Run(string(want), func(t *testing.T) {
			t.Parallel()
			o, runs, verdicts := &outage{retryDelay: time.Minute}, 0, make(chan onceward.Verdict, 1)
			client := o.client(t)
			o.completes.Store(true)
			equal(t, need(client.Exists(t.Context(), "pay", keyOf(t))), false)
			go func() {
				verdicts <- onceward.Handle(t.Context(), client, "pay", keyOf(t), func(context.Context, *onceward.Attempt) error {
					runs++
					o.begins.Store(true) // A second Begin would never get a response.
					return outcome
				}, onceward.Repeatable(), onceward.RetryFor(time.Minute))
			}()
			eventually(t, "the effect", o.begins.Load)
			equal(t, need(client.Exists(t.Context(), "pay", keyOf(t))), true)
			time.Sleep(2 * time.Second) // Longer than the lease, and than the pause before a retry.
			o.completes.Store(false)
			verdict := <-verdicts
			equal(t, verdict.Action, onceward.Ack)
			equal(t, verdict.Outcome(), want)
			equal(t, runs, 1)
		})
	}
}

func TestTheFailureOfAnInnerCallIsAnUnknownOutcomeOfTheMessage(t *testing.T) {
	beside(t, func(t *testing.T, client *onceward.Client) {
		inner := func(context.Context, *onceward.Attempt) (int, error) { return 0, onceward.Fatal(errors.New("no")) }
		for _, message := range []string{"fails now", "failed earlier"} {
			verdict := onceward.Handle(t.Context(), client, message, keyOf(t),
				func(ctx context.Context, _ *onceward.Attempt) error {
					_, err := onceward.Once(ctx, client, "mail", keyOf(t), inner)
					return err
				}, onceward.RetryFor(onceward.Forever))
			if verdict.Action != onceward.Dead || verdict.Outcome() != onceward.Unknown {
				t.Errorf("%s: got %v %v, want Dead UNKNOWN", message, verdict.Action, verdict.Outcome())
			}
		}
	})
}

func TestAClosedClientStopsRetrying(t *testing.T) {
	for name, outcome := range map[string]error{"Begin": onceward.RetryableAfter(errBroken, time.Hour), "Complete": nil} {
		t.Run(name, func(t *testing.T) {
			client := dial(t)
			verdict := onceward.Handle(t.Context(), client, "pay", keyOf(t), func(context.Context, attempt) error {
				must(client.Close())
				return outcome
			}, onceward.RetryFor(onceward.Forever))
			equal(t, verdict.Action, onceward.Later)
		})
	}
}
