package driver

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
)

// Middleware creates the HTTP middleware under test, as [oncewardhttp.IdempotencyKey] does.
type Middleware func(
	*onceward.Client, func(*http.Request) string, ...oncewardhttp.Option,
) func(http.Handler) http.Handler

type httpCall struct {
	Method, Path, Scope, Body, Ambiguous string
	ContentType                          string `json:"content_type"`
	Key                                  *string
	Wire                                 [][]byte
	Required, Repeatable                 bool
	RetryOn                              []int `json:"retry_on"`
	AmbiguousOn                          []int `json:"ambiguous_on"`
	WaitMs                               *int  `json:"wait_ms"`
	Handler                              struct {
		Status             int
		Headers            map[string]any // A string, or a list of strings.
		Body, Fails, Marks string
		Inner              *member
		BodyBase64         []byte `json:"body_base64"`
	}
}

func (c *httpCall) run(client *onceward.Client, middleware Middleware) result {
	runs := 0
	handler := func(w http.ResponseWriter, r *http.Request) {
		runs++
		if c.Wire != nil {
			digest := sha256.New()
			digest.Write([]byte(r.Header.Get("X-Note")))
			_, _ = io.Copy(digest, r.Body)
			w.Header().Set("X-Received", hex.EncodeToString(digest.Sum(nil)))
		}
		if inner := c.Handler.Inner; inner != nil {
			key := inner.key(onceward.AttemptFrom(r.Context()))
			_, _ = onceward.Once(r.Context(), client, "inner", key, (&effect{}).run)
		}
		if c.Handler.Fails != "" {
			panic(c.Handler.Fails)
		}
		marks := map[string]func(error) error{"retryable": onceward.Retryable, "fatal": onceward.Fatal}
		if mark := marks[c.Handler.Marks]; mark != nil {
			oncewardhttp.SetError(r, mark(errors.New("marked")))
		}
		for name, values := range c.Handler.Headers {
			list, repeated := values.([]any)
			if !repeated {
				list = []any{values}
			}
			for _, value := range list {
				w.Header().Add(name, value.(string))
			}
		}
		w.WriteHeader(c.Handler.Status)
		_, _ = w.Write(append([]byte(c.Handler.Body), c.Handler.BodyBase64...))
	}
	modes := map[string]oncewardhttp.Ambiguous{"store": oncewardhttp.Store, "retry": oncewardhttp.Retry}
	options := []oncewardhttp.Option{oncewardhttp.OnAmbiguous(modes[c.Ambiguous]), oncewardhttp.With(waitOf(c.WaitMs)...)}
	if c.Required {
		options = append(options, oncewardhttp.Required())
	}
	if c.Repeatable {
		options = append(options, oncewardhttp.With(onceward.Repeatable()))
	}
	addLists := func() {
		options = append(options, oncewardhttp.AmbiguousOn(c.AmbiguousOn...), oncewardhttp.RetryOn(c.RetryOn...))
	}
	if rejection := panicOf(addLists); rejection != nil {
		return result{"rejected": rejection, "handler_runs": 0}
	}
	scope := func(*http.Request) string { return c.Scope }
	guarded := middleware(client, scope, options...)(http.HandlerFunc(handler))
	if c.Wire != nil {
		response := sendRaw(guarded, c.Wire)
		return result{"response": response, "handler_runs": runs}
	}
	request := httptest.NewRequest(c.Method, c.Path, strings.NewReader(c.Body))
	request.Header.Set("Content-Type", c.ContentType)
	if c.Key != nil {
		request.Header.Set("Idempotency-Key", *c.Key)
	}
	answer := httptest.NewRecorder()
	_ = panicOf(func() { guarded.ServeHTTP(answer, request) }) // A server recovers too.
	headers := map[string]string{}
	for name, values := range answer.Header() {
		headers[strings.ToLower(name)] = strings.Join(values, ", ")
	}
	retryAfter, _ := strconv.Atoi(headers["retry-after"])
	return result{
		"status": answer.Code, "headers": headers, "body": answer.Body.String(), "body_base64": answer.Body.Bytes(),
		"replayed": headers["idempotent-replayed"] == "true", "retry_after": retryAfter, "handler_runs": runs,
	}
}

func panicOf(run func()) (value any) {
	defer func() { value = recover() }()
	run()
	return nil
}

// sendRaw serves the handler, writes the pieces to one connection, and returns the response.
func sendRaw(handler http.Handler, wire [][]byte) []byte {
	server := httptest.NewServer(handler)
	defer server.Close()
	connection, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		log.Fatal(err)
	}
	defer connection.Close()
	for _, piece := range wire {
		if _, err := connection.Write(piece); err != nil {
			break // The server has rejected the request early.
		}
		time.Sleep(5 * time.Millisecond)
	}
	response, _ := io.ReadAll(connection) // A reset may follow the response.
	return response
}
