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

// sdkError holds the response, as the errors of most SDKs do.
type sdkError struct{ Response *http.Response }

func (*sdkError) Error() string { return "the provider rejected the request" }

// copiedError holds parts of the response, as googleapi.Error does.
type copiedError struct {
	Code   int
	Header http.Header
}

func (*copiedError) Error() string { return "not found" }

func responseWith(t *testing.T, status int) *http.Response {
	provider := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
	return need(provider.Client().Get(provider.URL))
}

func received(t *testing.T, status int) func(context.Context) error {
	err := fmt.Errorf("ship: %w", &sdkError{responseWith(t, status)})
	return func(context.Context) error { return err }
}

func TestAStatusFreesAKeyOnlyIfTheRouteOrTheHandlerSaysSo(t *testing.T) {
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
		"/holding/":    {oncewardhttp.AmbiguousOn(409)},
		"/retrying/":   {oncewardhttp.RetryOn(400, 429, 503)},
		"/repeatable/": {oncewardhttp.AmbiguousOn(409), oncewardhttp.With(onceward.Repeatable())},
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
	causedBy := func(own, providers int) func(context.Context) error {
		return is(echo.NewHTTPError(own).SetInternal(received(t, providers)(nil)))
	}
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
				{"/holding/", 401, is(errBroken), isHeld}, {"/holding/", 429, is(onceward.Retryable(errBroken)), runsAgain},
				{"/holding/", 429, is(onceward.Fatal(errBroken)), isReplayed}, {"/repeatable/", 409, rolledBack, runsAgain},
				{"/repeatable/", 429, is(nil), runsAgain}, {"/holding/", 503, is(onceward.Fatal(errBroken)), isReplayed},
				{"/holding/", 400, is(errBroken), isReplayed}, {"/holding/", 400, received(t, 400), isHeld},
				{"/holding/", 402, received(t, 402), isReplayed}, {"/holding/", 422, received(t, 400), isReplayed},
				{"/holding/", 400, is(onceward.Fatal(received(t, 400)(nil))), isReplayed},
				{"/holding/", 404, is(&copiedError{404, http.Header{"Date": {"today"}}}), isHeld},
				{"/holding/", 404, is(&copiedError{404, http.Header{"Link": {"/help"}}}), isReplayed},
				{"/holding/", 400, inner, isReplayed}, {"/retrying/", 429, inner, isHeld},
				{"/retrying/", 429, is(errBroken), runsAgain}, {"/retrying/", 503, is(nil), runsAgain},
				{"/holding/", 404, causedBy(404, 404), isReplayed}, {"/holding/", 404, causedBy(500, 404), isHeld},
				{"/retrying/", 400, causedBy(400, 400), isHeld}, {"/retrying/", 400, causedBy(400, 404), runsAgain},
				{"/retrying/", 503, received(t, 503), isHeld},
				{"/retrying/", 429, received(t, 429), isHeld}, {"/retrying/", 503, is(context.DeadlineExceeded), isHeld},
				{"/retrying/", 429, is(errors.Join(errProvider, onceward.Retryable(errBroken))), isHeld},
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
	check("/own", 429, nil, isHeld)
	check("/repeatable", 429, errBroken, runsAgain, oncewardhttp.With(onceward.Repeatable()))
	check("/joined", 503, errors.Join(onceward.Retryable(errBroken), errProvider), isHeld)
	equal(t, logged.count("WARN"), 0)
}
