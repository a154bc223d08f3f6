package client_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardtest"
)

func reports(happened bool) onceward.Option {
	return onceward.Ask(func(context.Context, *onceward.Attempt) (string, bool, error) { return "receipt", happened, nil })
}

func TestARetryAfterTheWindowIsDeadLetteredInMemoryUntilAskResolvesIt(t *testing.T) {
	client, timeout := oncewardtest.New(t), errors.New("timeout")
	charge := func(window time.Duration, happened bool) (string, error) {
		effect := func(context.Context, *onceward.Attempt) (string, error) {
			time.Sleep(5 * time.Millisecond)
			return "", onceward.RetryableAfter(timeout, time.Nanosecond)
		}
		time.Sleep(2 * time.Millisecond) // Outlasts the backoff of the previous attempt.
		return onceward.Once(t.Context(), client, "charge", "k", effect, onceward.RetryWindow(window), reports(happened))
	}
	for range 2 {
		if _, err := charge(time.Hour, true); !errors.Is(err, timeout) {
			t.Fatalf("inside the window: %v", err)
		}
	}
	if _, err := charge(time.Millisecond, false); err == nil || !strings.Contains(err.Error(), "window of 1ms has passed") {
		t.Fatalf("after the window: %v", err)
	}
	if receipt, err := charge(time.Millisecond, true); receipt != "receipt" {
		t.Fatalf("after Ask: %q, %v", receipt, err)
	}
}

func TestOptionsThatAreUnsafeForALateRetryWarnOnce(t *testing.T) {
	logged := captureLogs(t)
	ctx, client := t.Context(), oncewardtest.New(t)
	effect := returning("")
	for _, key := range []string{"a", "b"} {
		onceward.Once(ctx, client, "late-skips-ask", key, effect, onceward.Repeatable(), reports(false))
		onceward.Once(ctx, client, "late-has-window", key, effect, onceward.Repeatable(), reports(false),
			onceward.RetryWindow(time.Hour))
	}
	for name, want := range map[string]int{"late-skips-ask": 1, "late-has-window": 0} {
		if got := logged.count(name); got != want {
			t.Errorf("%s: %d warnings, want %d", name, got, want)
		}
	}
}
