package client_test

import (
	"context"
	"database/sql"
	"log/slog"
	"net/http"
	"testing"

	"github.com/labstack/echo/v5"
	"github.com/labstack/echo/v5/middleware"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardecho5"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
)

// rateLimited is an SDK's error. Echo 5 responds with the status of any error that has this method.
type rateLimited struct{ Response *http.Response }

func (rateLimited) Error() string   { return "the provider's rate limit" }
func (rateLimited) StatusCode() int { return http.StatusTooManyRequests }

func TestEcho5ReplaysWhatItsErrorHandlerSends(t *testing.T) {
	e, client, db := echo.New(), dial(t, onceward.Wait(0)), databases[0].open(t)
	e.Logger = slog.New(slog.DiscardHandler)
	var seen error
	e.Use(middleware.Recover(), middleware.Gzip(), func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c *echo.Context) error {
			seen = next(c)
			return seen
		}
	})
	s, once := serve(t, e), oncewardecho5.IdempotencyKey(client, oneUser)
	route := func(path string, handler echo.HandlerFunc, guards ...echo.MiddlewareFunc) string {
		e.POST(path, func(c *echo.Context) error {
			s.charges.Add(1)
			return handler(c)
		}, guards...)
		return path
	}
	fails := func(err error) echo.HandlerFunc { return func(*echo.Context) error { return err } }
	decline := echo.NewHTTPError(402, "declined")
	const declined, failed = "402 {\"message\":\"declined\"}\n", "500 {\"message\":\"Internal Server Error\"}\n"
	const limited = "429 {\"message\":\"Too Many Requests\"}\n"
	s.expectRetry(t, route("/declined", fails(decline), once), declined, isReplayed)
	s.expectRetry(t, route("/twice", fails(decline), once, once), declined, isReplayed)
	s.expectRetry(t, route("/json", func(c *echo.Context) error { return c.JSON(201, 1) }, once), "201 1\n", isReplayed)
	s.expectRetry(t, route("/empty", fails(nil), once), "200 ", isReplayed)
	s.expectRetry(t, route("/error", fails(errBroken), once), failed, isHeld)
	s.expectRetry(t, route("/panic", func(*echo.Context) error { panic(errBroken) }, once), failed, isHeld)
	s.expectRetry(t, route("/retryable", fails(onceward.Retryable(errBroken)), once), failed, runsAgain)
	s.expectRetry(t, route("/retryable-402", fails(onceward.Retryable(decline)), once), declined, runsAgain)
	s.expectRetry(t, route("/transaction", func(c *echo.Context) error {
		_, err := onceward.InTx(c.Request().Context(), oncewardecho5.Attempt(c), db,
			func(context.Context, *sql.Tx) (int, error) { return 0, decline })
		return err
	}, oncewardecho5.IdempotencyKey(client, oneUser, oncewardhttp.With(onceward.Repeatable()))), declined, isReplayed)
	withoutKey, _ := s.post(t, "/declined", "user", "", "")
	equal(t, withoutKey, declined)

	listing := oncewardecho5.IdempotencyKey(client, oneUser, oncewardhttp.RetryOn(429))
	s.expectRetry(t, route("/own-limit", fails(echo.ErrTooManyRequests), listing), limited, runsAgain)
	equal(t, seen, error(echo.ErrTooManyRequests))
	s.expectRetry(t, route("/provider", fails(rateLimited{}), once), limited, isHeld)
	s.expectRetry(t, route("/received", fails(rateLimited{responseWith(t, 429)}), listing), limited, isHeld)
	missing := echo.NewHTTPError(404, "missing").Wrap(&sdkError{responseWith(t, 404)})
	s.expectRetry(t, route("/own-404", fails(missing), once), "404 {\"message\":\"missing\"}\n", isReplayed)

	s.Client().Transport.(*http.Transport).DisableCompression = true
	e.HTTPErrorHandler = func(c *echo.Context, _ error) { _ = c.String(418, "ignores Committed") }
	s.expectRetry(t, route("/custom", fails(errBroken), once), "418 ignores Committed", isReplayed)
}

func TestEcho5RejectsBeforeTheMiddleware(t *testing.T) {
	t.Parallel()
	e, p := echo.New(), &payments{}
	checkPassword := func(_ *echo.Context, _, password string) (bool, error) { return password == "right", nil }
	charge := func(c *echo.Context) error { return c.NoContent(p.charge()) }
	once := oncewardecho5.IdempotencyKey(dial(t), oneUser)
	e.Use(middleware.RateLimiter(middleware.NewRateLimiterMemoryStore(20)), middleware.BasicAuth(checkPassword))
	e.POST("/charges", charge, once)
	p.check(t, posting(e))
}
