package client_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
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
