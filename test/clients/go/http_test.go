package client_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
)

// shop answers a request with the status that its body names, and counts its charges.
type shop struct {
	*httptest.Server
	charges atomic.Int32
}

func openShop(t *testing.T, options ...oncewardhttp.Option) *shop {
	s := &shop{}
	mux := http.NewServeMux()
	userOf := func(r *http.Request) string { return r.Header.Get("User") }
	options = append(options, oncewardhttp.With(onceward.Wait(0)))
	guarded := oncewardhttp.IdempotencyKey(dial(t), userOf, options...)
	mux.Handle("POST /charges", guarded(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		number := s.charges.Add(1)
		status := http.StatusCreated
		fmt.Fscan(r.Body, &status)
		if status == 0 {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Location", fmt.Sprint("/charges/", number))
		w.Header().Add("Link", "a")
		w.Header().Add("Link", "b")
		w.Header().Set("Set-Cookie", "secret")
		w.WriteHeader(status)
		fmt.Fprint(w, "charge ", number)
	})))
	mux.Handle("POST /stream", guarded(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		s.charges.Add(1)
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprint(w, "one ")
		w.(http.Flusher).Flush()
		fmt.Fprint(w, "two")
	})))
	s.Server = httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s
}

// post returns the status and the body of an answer, and its headers.
func (s *shop) post(t *testing.T, path, user, key, body string) (string, http.Header) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), "POST", s.URL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("User", user)
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	response, err := s.Client().Do(request)
	if err != nil {
		return err.Error(), http.Header{}
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(response.StatusCode, " ", string(answer)), response.Header
}

func expect(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestARepeatedRequestGetsTheFirstAnswer(t *testing.T) {
	s := openShop(t)
	key := keyOf(t)
	first, _ := s.post(t, "/charges", "ada", `"`+key+`"`, "201")
	again, header := s.post(t, "/charges", "ada", key, "201")
	expect(t, first, "201 charge 1")
	expect(t, again, "201 charge 1")
	if header.Get("Idempotent-Replayed") != "true" || header.Get("Location") != "/charges/1" ||
		len(header["Link"]) != 2 || header.Get("Set-Cookie") != "" {
		t.Errorf("got the headers %v", header)
	}
	other, _ := s.post(t, "/charges", "bob", key, "201")
	expect(t, other, "201 charge 2")
	unguarded, _ := s.post(t, "/charges", "ada", "", "201")
	expect(t, unguarded, "201 charge 3")
	mismatch, _ := s.post(t, "/charges", "ada", key, "200")
	expect(t, mismatch, "422 ")
	nobody, _ := s.post(t, "/charges", "", key, "201")
	expect(t, nobody, "400 ")
	long, _ := s.post(t, "/charges", "ada", strings.Repeat("k", 256), "201")
	expect(t, long, "400 ")
}

func TestOnlyAnswersThatAreFinalAreKept(t *testing.T) {
	s := openShop(t)
	for key, want := range map[string]string{"404": "404 charge 1", "429": "409 "} {
		s.charges.Store(0)
		s.post(t, "/charges", "ada", keyOf(t)+key, key)
		time.Sleep(10 * time.Millisecond)
		again, _ := s.post(t, "/charges", "ada", keyOf(t)+key, key)
		expect(t, again, want)
	}
}

func TestARequestThatMayHaveHappenedIsTreatedAsTheSettingSays(t *testing.T) {
	for _, body := range []string{"500", "0"} { // 0 panics.
		held := openShop(t)
		held.post(t, "/charges", "ada", keyOf(t)+body, body)
		answer, header := held.post(t, "/charges", "ada", keyOf(t)+body, body)
		expect(t, answer, "409 ")
		if header.Get("Retry-After") != "" {
			t.Error("got a Retry-After, but the lease should have ended")
		}
		if held.charges.Load() != 1 {
			t.Errorf("charged %d times", held.charges.Load())
		}
	}
	stored := openShop(t, oncewardhttp.OnAmbiguous(oncewardhttp.Store))
	stored.post(t, "/charges", "ada", keyOf(t)+"store", "503")
	again, _ := stored.post(t, "/charges", "ada", keyOf(t)+"store", "503")
	expect(t, again, "503 charge 1")
	retried := openShop(t, oncewardhttp.OnAmbiguous(oncewardhttp.Retry))
	retried.post(t, "/charges", "ada", keyOf(t)+"retry", "503")
	time.Sleep(10 * time.Millisecond)
	again, _ = retried.post(t, "/charges", "ada", keyOf(t)+"retry", "503")
	expect(t, again, "503 charge 2")
}

func TestAStreamPassesAndIsNotRunAgain(t *testing.T) {
	s := openShop(t, oncewardhttp.Required())
	first, _ := s.post(t, "/stream", "ada", keyOf(t), "")
	expect(t, first, "200 one two")
	again, _ := s.post(t, "/stream", "ada", keyOf(t), "")
	expect(t, again, "409 ")
	expect(t, again, "already processed")
	without, _ := s.post(t, "/stream", "ada", "", "")
	expect(t, without, "400 ")
}

func TestACustomerWhoHangsUpDoesNotStopTheHandler(t *testing.T) {
	running, finished := make(chan struct{}), make(chan error, 1)
	guarded := oncewardhttp.IdempotencyKey(dial(t), func(*http.Request) string { return "ada" })
	server := httptest.NewServer(guarded(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if onceward.AttemptFrom(r.Context()) == nil {
			t.Error("the handler does not find its attempt")
		}
		close(running)
		time.Sleep(100 * time.Millisecond)
		finished <- r.Context().Err()
	})))
	defer server.Close()
	ctx, hangUp := context.WithCancel(t.Context())
	request, _ := http.NewRequestWithContext(ctx, "POST", server.URL, nil)
	request.Header.Set("Idempotency-Key", keyOf(t))
	go func() {
		<-running
		hangUp()
	}()
	if response, err := server.Client().Do(request); err == nil {
		response.Body.Close()
		t.Error("the customer did not hang up")
	}
	if err := <-finished; err != nil {
		t.Errorf("the handler was stopped: %v", err)
	}
}
