package client_test

import (
	"context"
	"errors"
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
	"google.golang.org/grpc/codes"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// What an inner effect says of itself holds for the inner one: the outer one may have done something before.
func TestWhatAnEffectSaysDoesNotHoldForTheOneAroundIt(t *testing.T) {
	inner := map[string]func(context.Context, *onceward.Client, string) error{
		"retryable": func(ctx context.Context, client *onceward.Client, key string) error {
			_, err := onceward.Once(ctx, client, "mail", key, func(context.Context, *onceward.Attempt) (int, error) {
				return 0, onceward.RetryableAfter(errors.New("no connection"), time.Millisecond)
			})
			return err
		},
		"fatal": func(ctx context.Context, client *onceward.Client, key string) error {
			_, err := onceward.Once(ctx, client, "mail", key, func(context.Context, *onceward.Attempt) (int, error) {
				return 0, onceward.Fatal(errors.New("no such address"))
			})
			return err
		},
		"failed before": func(ctx context.Context, client *onceward.Client, key string) (err error) {
			for range 2 {
				_, err = onceward.Once(ctx, client, "mail", key, func(context.Context, *onceward.Attempt) (int, error) {
					return 0, onceward.Fatal(errors.New("no such address"))
				})
			}
			return err
		},
		"not stored": func(ctx context.Context, client *onceward.Client, key string) error {
			_, err := onceward.Once(ctx, client, "mail", key, func(context.Context, *onceward.Attempt) (float64, error) {
				return math.Inf(1), nil
			})
			return err
		},
	}
	beside(t, func(t *testing.T, client *onceward.Client) {
		for name, fail := range inner {
			t.Run(name, func(t *testing.T) {
				runs := 0
				charge := func(ctx context.Context, _ *onceward.Attempt) error {
					runs++
					return fail(ctx, client, keyOf(t))
				}
				var notRun *onceward.NotRun
				var notStored *onceward.NotStored
				_, err := onceward.Once(t.Context(), client, "charge", keyOf(t),
					func(ctx context.Context, attempt *onceward.Attempt) (int, error) { return 1, charge(ctx, attempt) })
				if err == nil || errors.As(err, &notRun) || errors.As(err, &notStored) {
					t.Errorf("got %v, want the error of an effect that ran", err)
				}
				time.Sleep(5 * time.Millisecond)
				_, err = onceward.Once(t.Context(), client, "charge", keyOf(t),
					func(ctx context.Context, attempt *onceward.Attempt) (int, error) { return 1, charge(ctx, attempt) },
					onceward.Wait(0))
				if !errors.As(err, &notRun) || notRun.Outcome != onceward.InProgress || runs != 1 {
					t.Errorf("got %v after %d runs, want that nobody knows whether it has happened", err, runs)
				}
				if verdict := onceward.Handle(t.Context(), client, "order", keyOf(t), charge); verdict.Action != onceward.Later {
					t.Errorf("got %+v, want that the message comes again", verdict)
				}
			})
		}
	})
}

func TestAnErrorForAnInnerCallThatCanStillRunIsNotStored(t *testing.T) {
	client := dial(t, onceward.Repeatable(), onceward.Wait(0))
	order := func(ctx context.Context, outcome error) error {
		_, err := onceward.Once(ctx, client, "order", keyOf(t),
			func(context.Context, *onceward.Attempt) (int, error) { return 1, outcome })
		return err
	}
	s := serve(t, oncewardhttp.IdempotencyKey(client, oneUser)(http.HandlerFunc(
		func(w http.ResponseWriter, r *http.Request) {
			if order(r.Context(), nil) != nil {
				w.WriteHeader(http.StatusConflict)
			}
		})))
	handler := func(ctx context.Context, _ any) (any, error) {
		if order(ctx, nil) != nil {
			return nil, status.Error(codes.FailedPrecondition, "try later")
		}
		return &healthv1.HealthCheckResponse{}, nil
	}
	_ = order(t.Context(), onceward.RetryableAfter(errBroken, time.Hour))
	equal(t, s.send(t, "/"), "409 ")
	equal(t, status.Code(callGuarded(t, client, handler)), codes.FailedPrecondition)
	forget(t, "order", keyOf(t))
	equal(t, s.send(t, "/"), "200 ")
	equal(t, callGuarded(t, client, handler), nil)
}
