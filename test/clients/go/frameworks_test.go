package client_test

import (
	"context"
	"database/sql"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/adaptor"
	"github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardecho"
	"github.com/onceward/onceward/clients/go/oncewardgin"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
)

func init() { gin.SetMode(gin.ReleaseMode) }

func oneUser[Request any](Request) string { return "user" }

func serve(t *testing.T, handler http.Handler) *shop {
	s := &shop{Server: httptest.NewServer(handler)}
	t.Cleanup(s.Close)
	return s
}

// send posts with one key per path.
func (s *shop) send(t *testing.T, path string) string {
	time.Sleep(5 * time.Millisecond) // A released key has a backoff of 1 ms.
	response, _ := s.post(t, path, "user", keyOf(t)+path, "")
	return response
}

// retryKind is what happens to a second request.
type retryKind int

const (
	isReplayed retryKind = iota
	isHeld
	runsAgain
)

func (s *shop) expectRetry(t *testing.T, path, response string, kind retryKind) {
	t.Helper()
	s.charges.Store(0)
	equal(t, s.send(t, path), response)
	if retry := s.send(t, path); kind == isHeld {
		expect(t, retry, "409 ")
	} else {
		equal(t, retry, response)
	}
	equal(t, s.charges.Load() > 1, kind == runsAgain)
}

func TestEchoReplaysWhatItsErrorHandlerSends(t *testing.T) {
	e, client, db := echo.New(), dial(t, onceward.Wait(0)), databases[0].open(t)
	e.Logger.SetOutput(io.Discard)
	e.Use(middleware.Recover(), middleware.Gzip())
	s, once := serve(t, e), oncewardecho.IdempotencyKey(client, oneUser)
	route := func(path string, handler echo.HandlerFunc, guards ...echo.MiddlewareFunc) string {
		e.POST(path, func(c echo.Context) error {
			s.charges.Add(1)
			return handler(c)
		}, guards...)
		return path
	}
	fails := func(err error) echo.HandlerFunc { return func(echo.Context) error { return err } }
	panics := func(echo.Context) error { panic(errBroken) }
	decline := echo.NewHTTPError(402, "declined")
	const declined, failed = "402 {\"message\":\"declined\"}\n", "500 {\"message\":\"Internal Server Error\"}\n"
	s.expectRetry(t, route("/declined", fails(decline), once), declined, isReplayed)
	s.expectRetry(t, route("/twice", fails(decline), once, once), declined, isReplayed)
	s.expectRetry(t, route("/empty", fails(nil), once), "200 ", isReplayed)
	s.expectRetry(t, route("/error", fails(errBroken), once), failed, isHeld)
	s.expectRetry(t, route("/panic", panics, once), failed, isHeld)
	s.expectRetry(t, route("/retryable", fails(onceward.Retryable(errBroken)), once), failed, runsAgain)
	s.expectRetry(t, route("/retryable-402", fails(onceward.Retryable(decline)), once), declined, runsAgain)
	s.expectRetry(t, route("/inner", func(echo.Context) error {
		_, err := call(t, client, func(context.Context, *onceward.Attempt) (int, error) {
			return 0, onceward.Retryable(errBroken)
		})
		return err
	}, once), failed, isHeld)
	s.expectRetry(t, route("/transaction", func(c echo.Context) error {
		_, err := onceward.InTx(c.Request().Context(), oncewardecho.Attempt(c), db,
			func(context.Context, *sql.Tx) (int, error) { return 0, decline })
		return err
	}, oncewardecho.IdempotencyKey(client, oneUser, oncewardhttp.With(onceward.Repeatable()))), declined, isReplayed)
	withoutKey, _ := s.post(t, "/declined", "user", "", "")
	equal(t, withoutKey, declined)

	s.Client().Transport.(*http.Transport).DisableCompression = true
	wrapped := echo.WrapMiddleware(oncewardhttp.IdempotencyKey(client, oneUser))
	s.expectRetry(t, route("/wrapped", fails(decline), wrapped), declined, isHeld)
	s.expectRetry(t, route("/wrapped-panic", panics, wrapped), failed, isHeld)

	e.HTTPErrorHandler = func(_ error, c echo.Context) { _ = c.String(418, "ignores Committed") }
	s.expectRetry(t, route("/custom", fails(errBroken), once), "418 ignores Committed", isReplayed)
}

func TestGinReplaysWhatItsChainSends(t *testing.T) {
	r, client := gin.New(), dial(t, onceward.Wait(0))
	r.Use(gin.RecoveryWithWriter(io.Discard))
	s, once := serve(t, r), oncewardgin.IdempotencyKey(client, oneUser)
	route := func(path string, handler gin.HandlerFunc, before ...gin.HandlerFunc) string {
		r.POST(path, append(before, func(*gin.Context) { s.charges.Add(1) }, handler)...)
		return path
	}
	decline := func(c *gin.Context) { c.String(402, "declined") }
	reports := func(c *gin.Context) { _ = c.Error(errBroken) }
	renders := func(c *gin.Context) {
		if c.Next(); len(c.Errors) > 0 {
			decline(c)
		}
	}
	s.expectRetry(t, route("/declined", decline, once), "402 declined", isReplayed)
	s.expectRetry(t, route("/twice", decline, once, once), "402 declined", isReplayed)
	s.expectRetry(t, route("/status", func(c *gin.Context) { c.Status(204) }, once), "204 ", isReplayed)
	s.expectRetry(t, route("/inside", reports, once, renders), "402 declined", isReplayed)
	s.expectRetry(t, route("/outside", reports, renders, once), "402 declined", isHeld)
	s.expectRetry(t, route("/panic", func(*gin.Context) { panic(errBroken) }, once), "500 ", isHeld)
	s.expectRetry(t, route("/retryable", func(c *gin.Context) {
		_ = c.AbortWithError(503, onceward.Retryable(errBroken))
	}, once), "503 ", runsAgain)
	s.expectRetry(t, route("/two-errors", func(c *gin.Context) {
		_ = c.Error(errProvider)
		_ = c.AbortWithError(502, onceward.Retryable(errBroken))
	}, once), "502 ", isHeld)
	s.expectRetry(t, route("/stream", func(c *gin.Context) {
		c.Stream(func(w io.Writer) bool { return need(io.WriteString(w, "part")) == 0 })
	}, once), "200 part", isReplayed)
	s.expectRetry(t, route("/wrapped", decline, func(c *gin.Context) {
		next := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { c.Next() })
		oncewardhttp.IdempotencyKey(client, oneUser)(next).ServeHTTP(c.Writer, c.Request)
		c.Abort()
	}), "402 declined", isHeld)
	withoutKey, _ := s.post(t, "/declined", "user", "", "")
	equal(t, withoutKey, "402 declined")
}

func TestFiberNeverStoresAResponseBeforeItsHandlerRuns(t *testing.T) {
	app, once := fiber.New(), oncewardhttp.IdempotencyKey(dial(t, onceward.Wait(0)), oneUser)
	s := serve(t, adaptor.FiberApp(app))
	decline := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		s.charges.Add(1)
		http.Error(w, "declined", http.StatusPaymentRequired)
	})
	app.Post("/handler", adaptor.HTTPHandler(once(decline)))
	app.Post("/middleware", adaptor.HTTPMiddleware(once), adaptor.HTTPHandler(decline))
	s.expectRetry(t, "/handler", "402 declined\n", isReplayed)
	s.expectRetry(t, "/middleware", "402 declined\n", isHeld)
}

func TestATrailingSlashRedirectCanBeFollowed(t *testing.T) {
	beside(t, func(t *testing.T, client *onceward.Client) {
		r := gin.New()
		s := serve(t, oncewardhttp.IdempotencyKey(client, oneUser)(r))
		r.POST("/pay", func(c *gin.Context) { c.String(201, "charge %d", s.charges.Add(1)) })
		s.expectRetry(t, "/pay/", "201 charge 1", isReplayed)
		for path, body := range map[string]string{"/other": "", "/pay": "another body"} {
			response, _ := s.post(t, path, "user", keyOf(t)+"/pay/", body)
			expect(t, response, "422 ")
		}
	}, onceward.Namespace("shop"))
}
