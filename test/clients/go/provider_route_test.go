package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
	"github.com/onceward/onceward/clients/go/oncewardtest"
)

// chargeRoute's body is in servers.md; ../recipes.test.ts checks that it is.
func chargeRoute(client *onceward.Client, provider Provider, mux *http.ServeMux) {
	userOf := func(r *http.Request) string { return r.Header.Get("User") }
	authenticate := func(next http.Handler) http.Handler { return next }
	once := oncewardhttp.IdempotencyKey(client, userOf, oncewardhttp.Required(), oncewardhttp.With(
		onceward.Repeatable(), onceward.Retention(90*24*time.Hour)))
	charge := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var payment Checkout
		if err := json.NewDecoder(r.Body).Decode(&payment); err != nil {
			http.Error(w, "invalid payment", http.StatusBadRequest)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), 20*time.Second)
		defer cancel()
		id, err := provider.Charge(ctx, payment.Card, payment.Cents, onceward.AttemptFrom(ctx).DownstreamKey("charge"))
		switch {
		case errors.Is(err, errDeclined):
			http.Error(w, "the card was declined", http.StatusPaymentRequired) // Stored.
		case err != nil:
			http.Error(w, "retry with the same key", http.StatusBadGateway) // The retry runs the handler again.
		default:
			fmt.Fprintln(w, id)
		}
	})
	mux.Handle("POST /charges", http.TimeoutHandler(authenticate(once(charge)), 30*time.Second, ""))
}

func TestTheDocumentedRouteRetriesAProviderFaultWithTheSameKey(t *testing.T) {
	client, provider := oncewardtest.New(t), Provider{DB: recipeTables(t)}
	post := func(provider Provider, key string) string {
		mux := http.NewServeMux()
		chargeRoute(client, provider, mux)
		response, _ := serve(t, mux).post(t, "/charges", "user", key, `{"card":"card-1","cents":100}`)
		return response
	}
	failing := Provider{provider.DB, "charge", true}
	expect(t, post(failing, "first"), "502 ")
	oncewardtest.AdvanceTime(client, time.Hour)
	paid := post(provider, "first")
	expect(t, paid, "200 ")
	equal(t, post(provider, "first"), paid)
	equal(t, provider.count("charge"), [2]int{2, 1})

	expect(t, post(failing, "late"), "502 ")
	oncewardtest.AdvanceTime(client, 24*time.Hour)
	expect(t, post(provider, "late"), "409 ")
	equal(t, provider.count("charge"), [2]int{3, 2})

	expect(t, post(Provider{provider.DB, "card", false}, "declined"), "402 ")
	expect(t, post(provider, "declined"), "402 ")
}

func TestATimeoutHandlerOutsideTheMiddlewareLetsTheResponseBeStored(t *testing.T) {
	ctx, timeOut := context.WithCancel(t.Context())
	defer timeOut()
	finish := make(chan struct{})
	once := oncewardhttp.IdempotencyKey(oncewardtest.New(t), func(*http.Request) string { return "user" })
	handler := http.TimeoutHandler(once(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		timeOut() // A TimeoutHandler treats the end of its context like its timeout.
		<-finish
		fmt.Fprint(w, "paid ", r.Context().Err())
	})), time.Hour, "")
	post := func(ctx context.Context) string {
		request, response := httptest.NewRequestWithContext(ctx, "POST", "/", nil), httptest.NewRecorder()
		request.Header.Set("Idempotency-Key", "key")
		handler.ServeHTTP(response, request)
		return fmt.Sprint(response.Code, " ", response.Header().Get("Idempotent-Replayed"), " ", response.Body)
	}
	expect(t, post(ctx), "503 ")
	close(finish)
	eventually(t, "the response is replayed", func() bool { return post(t.Context()) == "200 true paid <nil>" })
}
