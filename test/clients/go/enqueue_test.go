package client_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/onceward/onceward/clients/go"
)

// expectDeliveries waits for the deliveries that contain the test's key, which the expected ones write as KEY.
func expectDeliveries(t *testing.T, expected ...string) {
	t.Helper()
	var deliveries []string
	eventually(t, "the deliveries", func() bool {
		response := need(http.Get(variable(t, "TEST_TARGET")))
		defer response.Body.Close()
		must(json.NewDecoder(response.Body).Decode(&deliveries))
		deliveries = slices.DeleteFunc(deliveries, func(one string) bool { return !strings.Contains(one, keyOf(t)) })
		return len(deliveries) >= len(expected)
	})
	equal(t, strings.ReplaceAll(strings.Join(deliveries, "\n"), keyOf(t), "KEY"), strings.Join(expected, "\n"))
}

func TestAnEventIsStoredOnce(t *testing.T) {
	client, key := dial(t), keyOf(t)
	first := need(client.Enqueue(t.Context(), "orders", key, struct{ Ref string }{key}))
	again := need(client.Enqueue(t.Context(), "orders", key, map[string]string{"Ref": key}))
	equal(t, first.Duplicate, false)
	equal(t, again, onceward.Enqueued{EventID: first.EventID, Duplicate: true})
	_, err := client.Enqueue(t.Context(), "orders", key, key)
	equal(t, outcomeOf(err), onceward.Mismatch)
	expectDeliveries(t, `application/json {"Ref":"KEY"}`)
}

func TestTheBodyDecidesTheContentType(t *testing.T) {
	client, key := dial(t), keyOf(t)
	stream := onceward.InStream(key)
	need(client.Enqueue(t.Context(), "orders", "1", []byte(key), stream))
	need(client.Enqueue(t.Context(), "orders", "2", key+" €", stream))
	need(client.Enqueue(t.Context(), "orders", "3", key, stream, onceward.ContentType("text/csv")))
	need(client.Enqueue(t.Context(), "orders", "4", json.RawMessage(`"`+key+`"`), stream))
	expectDeliveries(t, "application/octet-stream KEY", "text/plain; charset=utf-8 KEY €", "text/csv KEY",
		`application/json "KEY"`)
}

func TestAStreamOfEventsIsDeliveredInSequence(t *testing.T) {
	client, key := dial(t, onceward.Namespace("payments"), onceward.ContentType("text/csv")), keyOf(t)
	need(client.Enqueue(t.Context(), "prices", "b", key+" 2", onceward.InOrder(key, 2)))
	need(client.Enqueue(t.Context(), "prices", "a", key+" 1", onceward.InOrder(key, 1)))
	expectDeliveries(t, "text/csv KEY 1", "text/csv KEY 2")
}

func TestAFullBacklogSaysWhenToRetry(t *testing.T) {
	client := dial(t)
	_, _ = client.Enqueue(t.Context(), "full", keyOf(t)+"a", nil)
	_, err := client.Enqueue(t.Context(), "full", keyOf(t)+"b", nil)
	var full *onceward.NotRun
	if !errors.As(err, &full) || full.Outcome != onceward.InboxFull || full.RetryAfter <= 0 {
		t.Error(err)
	}
}

func TestAnInvalidEventIsRejectedWithItsCause(t *testing.T) {
	client := dial(t)
	reject := func(topic, key string, body any, cause string) {
		t.Helper()
		_, err := client.Enqueue(t.Context(), topic, key, body)
		namesCause(t, err, "Enqueue failed.*"+cause)
		equal(t, outcomeOf(err), onceward.Refused)
	}
	reject("nonsense", "k", nil, "topic")
	reject("orders", "", nil, "key is empty")
	reject("orders", "k", make([]byte, 4<<20), "the limit is")
	reject("orders", "k", t.Name, "as JSON")
	reject("orders", "k", []struct{ cents int }{{100}}, "unexported")
}
