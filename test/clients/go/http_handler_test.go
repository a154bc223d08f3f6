package client_test

import (
	"context"
	"database/sql"
	"net/http"
	"net/http/httptest"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
	"github.com/onceward/onceward/clients/go/oncewardtest"
)

// guarded sends a request with that key to a handler behind the middleware.
func guarded(t *testing.T, handler http.HandlerFunc, options ...oncewardhttp.Option) func(key string) *http.Response {
	userOf := func(*http.Request) string { return "ada" }
	server := httptest.NewServer(oncewardhttp.IdempotencyKey(oncewardtest.New(t), userOf, options...)(handler))
	t.Cleanup(server.Close)
	return func(key string) *http.Response {
		t.Helper()
		request, err := http.NewRequestWithContext(t.Context(), "POST", server.URL, nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Idempotency-Key", key)
		response, err := server.Client().Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		return response
	}
}

func TestAHeaderIsRepeatedByteForByte(t *testing.T) {
	name := "attachment; filename=\"caf\xe9.pdf\""
	post := guarded(t, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Disposition", name) })
	for range 2 {
		if got := post("k").Header.Get("Content-Disposition"); got != name {
			t.Errorf("got %q, want %q", got, name)
		}
	}
}

func TestAHandlerMayMoveItsDeadlines(t *testing.T) {
	post := guarded(t, func(w http.ResponseWriter, _ *http.Request) {
		controller := http.NewResponseController(w)
		for _, set := range []func(time.Time) error{controller.SetReadDeadline, controller.SetWriteDeadline} {
			if err := set(time.Now().Add(time.Hour)); err != nil {
				t.Error(err)
			}
		}
		if _, _, err := controller.Hijack(); err == nil {
			t.Error("the connection was handed over, and its answer lost")
		}
	})
	if got := post("k").StatusCode; got != http.StatusOK {
		t.Errorf("got %d", got)
	}
}

func crash(http.ResponseWriter, *http.Request) { panic("a mistake") }

func TestAPanicKeepsItsStack(t *testing.T) {
	userOf := func(*http.Request) string { return "ada" }
	handler := oncewardhttp.IdempotencyKey(oncewardtest.New(t), userOf)(http.HandlerFunc(crash))
	defer func() {
		if got := recover(); got != "a mistake" {
			t.Errorf("got the panic %v", got)
		}
		if stack := string(debug.Stack()); !strings.Contains(stack, ".crash(") {
			t.Errorf("the stack does not say where it happened:\n%s", stack)
		}
	}()
	request := httptest.NewRequestWithContext(t.Context(), "POST", "/", nil)
	request.Header.Set("Idempotency-Key", "k")
	handler.ServeHTTP(httptest.NewRecorder(), request)
}

func TestAHandlerThatRunsAgainKnowsWhatItHasDone(t *testing.T) {
	db, charges, reached := databases[0].open(t), 0, ""
	post := guarded(t, func(w http.ResponseWriter, r *http.Request) {
		ctx, attempt := r.Context(), onceward.AttemptFrom(r.Context())
		if attempt.Reached != nil {
			reached = attempt.Reached.Name
		}
		receipt, err := onceward.InTx(ctx, attempt, db, func(context.Context, *sql.Tx) (int, error) {
			charges++
			return http.StatusCreated, nil
		})
		if err != nil {
			t.Error(err)
		}
		if attempt.Number == 1 {
			if err := attempt.Checkpoint(ctx, "charged", nil); err != nil {
				t.Error(err)
			}
			receipt = http.StatusTooManyRequests // Says that nothing has happened, which is wrong.
		}
		w.WriteHeader(receipt)
	}, oncewardhttp.RetryOn(http.StatusTooManyRequests))
	if got := post("k").StatusCode; got != http.StatusTooManyRequests {
		t.Errorf("got %d", got)
	}
	time.Sleep(10 * time.Millisecond)
	if got := post("k").StatusCode; got != http.StatusCreated || charges != 1 || reached != "charged" {
		t.Errorf("got %d, charged %d times, reached %q", got, charges, reached)
	}
}
