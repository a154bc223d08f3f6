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
