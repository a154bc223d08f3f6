package client_test

import (
	"context"
	"errors"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

type receipt struct {
	ID     string
	Amount int64
}

func TestManyCallersGetTheResultOfOne(t *testing.T) {
	beside(t, func(t *testing.T, client *onceward.Client) {
		var runs atomic.Int32
		var all sync.WaitGroup
		for range 200 {
			all.Go(func() {
				got, err := onceward.Once(t.Context(), client, "charge", keyOf(t),
					func(context.Context, *onceward.Attempt) (receipt, error) {
						time.Sleep(50 * time.Millisecond)
						return receipt{"r", int64(runs.Add(1))}, nil
					}, onceward.Fingerprint(map[string]any{"amount": 100}), onceward.Wait(20*time.Second))
				if err != nil || got != (receipt{"r", 1}) {
					t.Errorf("got %v, %v", got, err)
				}
			})
		}
		all.Wait()
		if runs.Load() != 1 {
			t.Errorf("the effect ran %d times", runs.Load())
		}
	})
}

func TestManyKeysAtOnceRunOnceEach(t *testing.T) {
	beside(t, func(t *testing.T, client *onceward.Client) {
		var runs atomic.Int32
		var all sync.WaitGroup
		for index := range 2000 {
			all.Go(func() {
				key := keyOf(t) + string(rune('a'+index%1000))
				_, err := onceward.Once(t.Context(), client, "charge", key,
					func(context.Context, *onceward.Attempt) (int32, error) { return runs.Add(1), nil })
				if err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if runs.Load() != 1000 {
			t.Errorf("%d effects ran, want 1000", runs.Load())
		}
	})
}

func TestACallerThatLeavesWhileItWaitsHoldsNothing(t *testing.T) {
	beside(t, func(t *testing.T, client *onceward.Client) {
		running, finish := make(chan struct{}), make(chan struct{})
		ended := make(chan error, 1)
		go func() {
			_, err := onceward.Once(t.Context(), client, "charge", keyOf(t),
				func(context.Context, *onceward.Attempt) (int, error) {
					close(running)
					<-finish
					return 0, onceward.RetryableAfter(errors.New("not yet"), time.Millisecond)
				})
			ended <- err
		}()
		<-running
		impatient, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err := onceward.Once(impatient, client, "charge", keyOf(t),
			func(context.Context, *onceward.Attempt) (int, error) { return 1, nil })
		var notRun *onceward.NotRun
		if !errors.As(err, &notRun) || notRun.Outcome != onceward.InProgress || !errors.Is(err, context.DeadlineExceeded) ||
			!strings.Contains(err.Error(), "onceward.LeaseTime") {
			t.Errorf("got %v, want that another attempt runs for longer than the deadline", err)
		}
		close(finish)
		<-ended
		eventually(t, "the attempt of a third caller", func() bool {
			got, err := onceward.Once(t.Context(), client, "charge", keyOf(t),
				func(context.Context, *onceward.Attempt) (int, error) { return 3, nil })
			return err == nil && got == 3
		})
	})
}

func TestAnAttemptThatCrashedIsTakenOverOrHeld(t *testing.T) {
	beside(t, func(t *testing.T, client *onceward.Client) {
		crash := errors.New("the provider's answer timed out")
		run := func(key string, err error, options ...onceward.Option) (bool, error) {
			return onceward.Once(t.Context(), client, "charge", key,
				func(_ context.Context, attempt *onceward.Attempt) (bool, error) { return attempt.MaybeExecuted, err },
				options...)
		}
		for _, key := range []string{"held", "repeatable"} {
			var options []onceward.Option
			if key == "repeatable" {
				options = append(options, onceward.Repeatable())
			}
			if _, err := run(keyOf(t)+key, crash, options...); !errors.Is(err, crash) {
				t.Errorf("got %v, want the effect's own error", err)
			}
			var maybe bool
			var notRun *onceward.NotRun
			eventually(t, "the end of the lease", func() bool {
				var err error
				maybe, err = run(keyOf(t)+key, nil, options...)
				return !errors.As(err, &notRun) || notRun.Outcome != onceward.InProgress
			})
			if key == "repeatable" && !maybe {
				t.Error("the next attempt was not told that the effect may have happened")
			}
			if key == "held" && notRun.Outcome != onceward.Unresolved {
				t.Errorf("got %v, want an operator to decide", notRun)
			}
		}
	}, onceward.LeaseTime(100*time.Millisecond), onceward.Wait(0))
}

func TestWhatCannotBeStoredIsNotRunAgain(t *testing.T) {
	beside(t, func(t *testing.T, client *onceward.Client) {
		run := func() (float64, error) {
			return onceward.Once(t.Context(), client, "charge", keyOf(t),
				func(context.Context, *onceward.Attempt) (float64, error) { return math.Inf(1), nil })
		}
		got, err := run()
		var notStored *onceward.NotStored
		if !math.IsInf(got, 1) || !errors.As(err, &notStored) || !strings.Contains(err.Error(), "unsupported value") {
			t.Errorf("the first caller got %v, %v, want its result and why it is not stored", got, err)
		}
		_, err = run()
		var notRun *onceward.NotRun
		if !errors.As(err, &notRun) || notRun.Outcome != onceward.ResultGone {
			t.Errorf("the second caller got %v", err)
		}
	})
}

func TestErrorsSayWhatToMend(t *testing.T) {
	client := dial(t)
	run := func(key string, options ...onceward.Option) error {
		_, err := onceward.Once(t.Context(), client, "charge", key,
			func(context.Context, *onceward.Attempt) (int, error) { return 1, nil }, options...)
		return err
	}
	type order struct{ Amount float64 }
	fraction := run("k", onceward.Fingerprint(order{100}))
	impatient, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	t.Setenv("ONCEWARD_ADDRESS", "http://127.0.0.1:7600/")
	_, scheme := onceward.Dial(t.Context())
	stopped := stoppedSidecar(t)
	t.Setenv("ONCEWARD_ADDRESS", stopped)
	_, closed := onceward.Dial(impatient)
	for want, err := range map[string]error{
		"the key is 513 bytes long, the limit is 512: use a hash of it": run(strings.Repeat("k", 513)),
		"the key is not UTF-8":                                           run("\xff"),
		"the key is empty":                                               run(""),
		"LeaseTime must be at least 1ms, got 10ns":                       run("k", onceward.LeaseTime(10)),
		"address.namespace must match [a-z0-9]":                          run("k", onceward.Namespace("No Name")),
		"lease_ms must be 100 to 3600000 milliseconds":                   run("k", onceward.LeaseTime(2*time.Hour)),
		"order.Amount is a floating-point number":                        fraction,
		"ONCEWARD_ADDRESS from http://127.0.0.1:7600/ to 127.0.0.1:7600": scheme,

		"cannot reach a sidecar at " + stopped + "; start one with `onceward serve`": closed,
		"connection refused": closed,
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v\nwant %s", err, want)
		}
	}
}

func TestWithoutASidecarNothingRuns(t *testing.T) {
	conn, err := grpc.NewClient(stoppedSidecar(t), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, err = onceward.Once(t.Context(), onceward.New(conn), "charge", "k",
		func(context.Context, *onceward.Attempt) (int, error) {
			t.Error("the effect ran")
			return 0, nil
		})
	var notRun *onceward.NotRun
	if !errors.As(err, &notRun) || notRun.Outcome != onceward.NoAnswer ||
		!strings.Contains(err.Error(), "is a sidecar running at the address of the connection?") {
		t.Errorf("got %v", err)
	}
}

func TestAClosedClientSaysSo(t *testing.T) {
	client := dial(t)
	client.Close()
	_, err := onceward.Once(t.Context(), client, "charge", keyOf(t),
		func(context.Context, *onceward.Attempt) (int, error) { return 0, nil })
	if err == nil || !strings.Contains(err.Error(), "the client is closed") {
		t.Errorf("got %v", err)
	}
}

func TestTheNamespaceDefaultIsTheSameAsNone(t *testing.T) {
	beside(t, func(t *testing.T, client *onceward.Client) {
		need(call(t, client, returning("first"), onceward.Namespace("default")))
		equal(t, need(call(t, client, returning("second"))), "first")
	})
}
