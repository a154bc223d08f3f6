package client_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/labstack/echo/v4"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardecho"
	"github.com/onceward/onceward/clients/go/oncewardgin"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
)

func TestAListedStatusIsHeldUnlessTheHandlerMarksIt(t *testing.T) {
	client, l := dial(t, onceward.Wait(0)), postgresLedger(t)
	var s *shop
	var status int
	var failure func(context.Context) error
	net, e, r := http.NewServeMux(), echo.New(), gin.New()
	fail := func(request *http.Request) error {
		s.charges.Add(1)
		return failure(request.Context())
	}
	for path, options := range map[string][]oncewardhttp.Option{
		"/holding/":    {oncewardhttp.AmbiguousOn(409, 429)},
		"/repeatable/": {oncewardhttp.AmbiguousOn(409, 429), oncewardhttp.With(onceward.Repeatable())},
	} {
		net.Handle(path, oncewardhttp.IdempotencyKey(client, oneUser, options...)(
			http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
				oncewardhttp.SetError(request, fail(request))
				w.WriteHeader(status)
			})))
		e.POST(path+":n", func(c echo.Context) error {
			return errors.Join(fail(c.Request()), c.NoContent(status))
		}, oncewardecho.IdempotencyKey(client, oneUser, options...))
		r.POST(path+":n", oncewardgin.IdempotencyKey(client, oneUser, options...), func(c *gin.Context) {
			if err := fail(c.Request); err != nil {
				_ = c.Error(err)
			}
			c.AbortWithStatus(status)
		})
	}
	is := func(err error) func(context.Context) error { return func(context.Context) error { return err } }
	inner := func(ctx context.Context) error {
		return errorOf(onceward.Once(ctx, client, "mail", onceward.AttemptFrom(ctx).DownstreamKey(),
			func(context.Context, attempt) (int, error) { return 0, onceward.Fatal(errBroken) }))
	}
	rolledBack := func(ctx context.Context) error {
		return errorOf(onceward.InTx(ctx, onceward.AttemptFrom(ctx), l.DB,
			func(context.Context, *sql.Tx) (int, error) { return 0, errBroken }))
	}
	for name, handler := range map[string]http.Handler{"net/http": net, "echo": e, "gin": r} {
		t.Run(name, func(t *testing.T) {
			logged := captureLogs(t)
			s = serve(t, handler)
			for index, each := range []struct {
				path    string
				status  int
				failure func(context.Context) error
				kind    retryKind
			}{
				{"/holding/", 429, is(nil), isHeld}, {"/holding/", 429, is(errBroken), isHeld},
				{"/holding/", 429, inner, isHeld}, {"/holding/", 402, is(errBroken), isReplayed},
				{"/holding/", 401, is(errBroken), runsAgain}, {"/holding/", 429, is(onceward.Retryable(errBroken)), runsAgain},
				{"/holding/", 429, is(onceward.Fatal(errBroken)), isReplayed}, {"/repeatable/", 409, rolledBack, runsAgain},
			} {
				status, failure = each.status, each.failure
				s.expectRetry(t, fmt.Sprint(each.path, index), fmt.Sprint(status, " "), each.kind)
			}
			equal(t, logged.count("WARN"), 0)
		})
	}
}

func TestSetErrorMarksOneResponse(t *testing.T) {
	client, logged := dial(t, onceward.Wait(0)), captureLogs(t)
	check := func(path string, status int, err error, kind retryKind, options ...oncewardhttp.Option) {
		t.Helper()
		var s *shop
		s = serve(t, oncewardhttp.IdempotencyKey(client, oneUser, options...)(
			http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				s.charges.Add(1)
				w.WriteHeader(status)
				oncewardhttp.SetError(r, err)
			})))
		s.expectRetry(t, path, fmt.Sprint(status, " "), kind)
		withoutKey, _ := s.post(t, path, "user", "", "")
		equal(t, withoutKey, fmt.Sprint(status, " "))
	}
	check("/retryable", 503, onceward.Retryable(errBroken), runsAgain)
	check("/fatal", 502, onceward.Fatal(errBroken), isReplayed)
	check("/plain", 502, errBroken, isHeld)
	check("/success", 201, onceward.Retryable(errBroken), isReplayed)
	check("/own", 429, nil, runsAgain)
	check("/silenced", 429, errBroken, runsAgain, oncewardhttp.AmbiguousOn())
	check("/repeatable", 429, errBroken, runsAgain, oncewardhttp.With(onceward.Repeatable()))
	equal(t, logged.count("WARN"), 0)
	check("/provider", 429, errBroken, runsAgain)
	equal(t, logged.count("the 429 of a *errors.errorString"), 1)
	check("/joined", 503, errors.Join(onceward.Retryable(errBroken), errProvider), runsAgain)
	equal(t, logged.count("joined errors"), 1)
}

func TestTheRecipeRunsTheRetryOfAnExpiredToken(t *testing.T) {
	expectNoWarning(t)
	type userKey struct{}
	client, mux := dial(t, onceward.Wait(0)), http.NewServeMux()
	s := serve(t, mux)
	authenticate := func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("User") == "expired" {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), userKey{}, "user")))
		})
	}
	charges := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		s.charges.Add(1)
		w.WriteHeader(http.StatusUnauthorized) // The provider's, after the charge.
	})
	userOf := func(r *http.Request) string { return r.Context().Value(userKey{}).(string) } // the scope
	once := oncewardhttp.IdempotencyKey(client, userOf, oncewardhttp.Required(),
		oncewardhttp.AmbiguousOn(401, 408, 409, 425, 429)) // Leave out a status that the handler sends itself.
	mux.Handle("POST /charges", authenticate(once(charges)))

	expired, _ := s.post(t, "/charges", "expired", keyOf(t)+"/charges", "")
	equal(t, expired, "401 ")
	s.expectRetry(t, "/charges", "401 ", isHeld)
	equal(t, s.charges.Load(), 1)
}
