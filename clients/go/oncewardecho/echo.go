// Package oncewardecho is the Idempotency-Key middleware for echo 4.
package oncewardecho

import (
	"errors"
	"net/http"

	"github.com/labstack/echo/v4"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
)

// IdempotencyKey is [oncewardhttp.IdempotencyKey] for echo. Register it after authentication; scope returns the ID of
// the user or tenant. It calls echo's error handler itself, so that the response to a returned error is replayed too.
func IdempotencyKey(
	client *onceward.Client, scope func(echo.Context) string, options ...oncewardhttp.Option,
) echo.MiddlewareFunc {
	serve := oncewardhttp.Adapter(client, options...)
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) (err error) {
			response, rendered := c.Response(), false
			serve(response, c.Request(), func() string { return scope(c) },
				func(w http.ResponseWriter, r *http.Request, guarded bool) error {
					if guarded {
						err = record(c, w, r, next)
						rendered = err != nil
					} else {
						err = next(c)
					}
					return err
				})
			if rendered {
				// record has already written the error response. The error is still returned for outer middlewares, so
				// echo will call its error handler again. Discard whatever that second call writes to the body.
				done := echo.NewResponse(discardBody{response}, c.Echo())
				done.Status, done.Size, done.Committed = response.Status, response.Size, response.Committed
				c.SetResponse(done)
			}
			return err
		}
	}
}

// Attempt returns the attempt of a guarded request, or nil if the request has no Idempotency-Key.
func Attempt(c echo.Context) *onceward.Attempt { return onceward.AttemptFrom(c.Request().Context()) }

// record runs the handler and the error handler on the middleware's writer.
func record(c echo.Context, w http.ResponseWriter, r *http.Request, next echo.HandlerFunc) error {
	defer c.SetRequest(c.Request())
	defer c.SetResponse(c.Response())
	c.SetRequest(r)
	c.SetResponse(echo.NewResponse(w, c.Echo()))
	err := next(c)
	if err == nil {
		w.WriteHeader(http.StatusOK) // Ignored if the handler has set a status.
		return nil
	}
	c.Error(unmarked(err))
	return err
}

// unmarked returns the echo.HTTPError inside an error that InTx, Retryable or Fatal has wrapped. It removes only
// wrappers that have the same message as the error inside them, as those three do. echo does not unwrap errors, and
// would otherwise respond with 500.
func unmarked(err error) error {
	if httpError, ok := errors.AsType[*echo.HTTPError](err); ok && httpError.Error() == err.Error() {
		return httpError
	}
	return err
}

type discardBody struct{ http.ResponseWriter }

func (discardBody) Write(data []byte) (int, error) { return len(data), nil }
