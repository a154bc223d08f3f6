package client_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
	"github.com/onceward/onceward/clients/go/oncewardtest"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
)

func TestAMiddlewareWarnsOnceDuringAnOutage(t *testing.T) {
	logs, o := captureLogs(t), &outage{retryDelay: time.Minute}
	o.begins.Store(true)
	defer o.begins.Store(false)
	guarded := oncewardhttp.IdempotencyKey(o.client(t), func(*http.Request) string { return keyOf(t) })
	for _, key := range []string{"a", "b"} {
		request, response := httptest.NewRequest(http.MethodPost, "/", nil), httptest.NewRecorder()
		request.Header.Set("Idempotency-Key", key)
		guarded(http.NotFoundHandler()).ServeHTTP(response, request)
		equal(t, response.Code, http.StatusServiceUnavailable)
	}
	equal(t, logs.count("address="+variable(t, "ONCEWARD_ADDRESS")+` cause="the sidecar`), 1)
}

func TestTheErrorForAnSDKsObjectNamesPlainData(t *testing.T) {
	_, err := onceward.Once(t.Context(), dial(t), "refund", keyOf(t), func(context.Context, *onceward.Attempt) (any, error) {
		return &http.Response{Request: &http.Request{}}, nil
	})
	equal(t, strings.Contains(err.Error(), "not stored: it cannot be encoded, so return plain data"), true)
}

func TestAnErrorNamesItsRealCause(t *testing.T) {
	client := oncewardtest.New(t)
	_, ordered := call(t, client, returning(1), onceward.InOrder("stream", 1))
	expect(t, ordered.Error(), "the call is invalid")
	expect(t, ordered.Error(), "oncewardtest does not support ordering")
	update := func(context.Context, onceward.Lease) error { return nil }
	leased := client.WithLease(t.Context(), "account", time.Minute, update)
	expect(t, leased.Error(), "the sidecar rejected the call")
	for _, cause := range []error{context.Canceled, errBroken} {
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(cause)
		_, err := onceward.Once(ctx, client, "pay", "key", returning(1))
		expect(t, err.Error(), "not run: the caller's context ended: context canceled")
		equal(t, errors.Is(err, cause), true)
	}
}

func TestAStreamThatStartsAtZeroIsToldTheOption(t *testing.T) {
	client := dial(t)
	expect(t, errorOf(call(t, client, returning(1), onceward.InOrder(keyOf(t), 0))).Error(), "onceward.Ordered")
	fromZero := &oncewardv1.Ordering{Mode: oncewardv1.Ordering_STRICT_NEXT, Initial: new(uint64)}
	equal(t, need(call(t, client, returning(1), onceward.Ordered(keyOf(t), fromZero))), 1)
}
