package client_test

import (
	"bufio"
	"fmt"
	"io"
	"mime/multipart"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go/oncewardhttp"
	"github.com/onceward/onceward/clients/go/oncewardtest"
)

func guard(t *testing.T, handler http.HandlerFunc, options ...oncewardhttp.Option) http.Handler {
	return oncewardhttp.IdempotencyKey(oncewardtest.New(t), oneUser, options...)(handler)
}

func created(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusCreated) }

func keyed(body io.Reader) *http.Request {
	request := httptest.NewRequest("POST", "/", body)
	request.Header.Set("Idempotency-Key", "key")
	return request
}

func respond(handler http.Handler, request *http.Request) *httptest.ResponseRecorder {
	response := httptest.NewRecorder()
	handler.ServeHTTP(response, request)
	return response
}

// sendHalf starts a request, and stops in the middle of its body.
func (s *shop) sendHalf(t *testing.T) *net.TCPConn {
	conn := need(net.Dial("tcp", s.Listener.Addr().String()))
	t.Cleanup(func() { conn.Close() })
	must(conn.SetDeadline(time.Now().Add(20 * time.Second)))
	fmt.Fprint(conn, "POST / HTTP/1.1\r\nHost: shop\r\nIdempotency-Key: key\r\nContent-Length: 4\r\n\r\n12")
	return conn.(*net.TCPConn)
}

func statusOn(conn net.Conn) int {
	return need(http.ReadResponse(bufio.NewReader(conn), nil)).StatusCode
}

func TestAShortBodyDoesNotUseUpTheKey(t *testing.T) {
	s := serve(t, guard(t, created))
	conn := s.sendHalf(t)
	must(conn.CloseWrite())
	equal(t, statusOn(conn), 400)
	response, _ := s.post(t, "/", "user", "key", "1234")
	equal(t, response, "201 ")
}

func TestAStalledBodyTimesOut(t *testing.T) {
	handler := guard(t, created, oncewardhttp.BodyTimeout(50*time.Millisecond))
	equal(t, statusOn(serve(t, handler).sendHalf(t)), 408)
	withoutDeadlines := func(w http.ResponseWriter, r *http.Request) {
		handler.ServeHTTP(struct{ http.ResponseWriter }{w}, r)
	}
	equal(t, statusOn(serve(t, http.HandlerFunc(withoutDeadlines)).sendHalf(t)), 408)
}

func TestAllRoutesShareOneBodyMemoryLimit(t *testing.T) {
	large, ended := strings.Repeat("x", 9<<20), make(chan int)
	var stalled []*io.PipeWriter
	for range 3 {
		body, sender := io.Pipe()
		handler := guard(t, created)
		go func() { ended <- respond(handler, keyed(body)).Code }()
		need(io.WriteString(sender, large))
		need(io.WriteString(sender, "")) // Returns once the previous bytes have been counted.
		stalled = append(stalled, sender)
	}
	handler := guard(t, created)
	rejected := respond(handler, keyed(strings.NewReader(large)))
	equal(t, rejected.Code, 503)
	equal(t, rejected.Header().Get("Retry-After"), "1")
	equal(t, respond(guard(t, created, oncewardhttp.BodyMemory(64<<20)), keyed(strings.NewReader(large))).Code, 201)
	for _, sender := range stalled {
		sender.CloseWithError(errBroken)
		equal(t, <-ended, 400)
	}
	equal(t, respond(handler, keyed(strings.NewReader(large))).Code, 201)
	equal(t, respond(guard(t, created, oncewardhttp.BodyMemory(1)), keyed(strings.NewReader(large+large))).Code, 413)
}

func TestAFormThatWasAlreadyParsedIsFingerprinted(t *testing.T) {
	urlencoded := func(cents, token string) (string, string) {
		return "application/x-www-form-urlencoded", "cents=" + cents + "&_csrf=" + token
	}
	upload := func(cents, token string) (string, string) {
		var body strings.Builder
		form := multipart.NewWriter(&body)
		must(form.WriteField("_csrf", token))
		fmt.Fprint(need(form.CreateFormFile("invoice", "invoice.txt")), cents)
		form.Close()
		return form.FormDataContentType(), body.String()
	}
	for _, encode := range []func(cents, token string) (string, string){urlencoded, upload} {
		handler := guard(t, created)
		post := func(contentType, body string) *httptest.ResponseRecorder {
			request := keyed(strings.NewReader(body))
			request.Header.Set("Content-Type", contentType)
			request.FormValue("_csrf") // As a CSRF middleware does.
			return respond(handler, request)
		}
		equal(t, post(encode("1", "a")).Code, 201)
		equal(t, post(encode("1", "b")).Header().Get("Idempotent-Replayed"), "true")
		equal(t, post(encode("9", "a")).Code, 422)
	}
}

func TestTheResponseToAConsumedBodyIsNotReplayed(t *testing.T) {
	handler, logged := guard(t, created), captureLogs(t)
	for cents, want := range []int{201, 409} {
		request := keyed(strings.NewReader(fmt.Sprint(cents)))
		need(io.ReadAll(request.Body))
		equal(t, respond(handler, request).Code, want)
	}
	equal(t, logged.count("consumed the request body"), 1)
}

func TestHeadersOfOuterMiddlewaresAreKeptButNotStored(t *testing.T) {
	handler := guard(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Add("Set-Cookie", "inner")
		w.Header().Add("Vary", "Accept")
	})
	for id, want := range []string{"[outer inner] [Origin Accept] [0]", "[outer] [Origin Accept] [1]"} {
		header := respond(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Add("Set-Cookie", "outer")
			w.Header().Add("Vary", "Origin")
			w.Header().Set("Request-Id", fmt.Sprint(id))
			handler.ServeHTTP(w, r)
		}), keyed(nil)).Result().Header
		equal(t, fmt.Sprint(header["Set-Cookie"], header["Vary"], header["Request-Id"]), want)
	}
}

type disconnected struct{ http.ResponseWriter }

func (disconnected) Write([]byte) (int, error) { return 0, errBroken }

func TestAFlushedResponseIsReplayedUpToTheLimit(t *testing.T) {
	flushing := func(rest string) http.Handler {
		return guard(t, func(w http.ResponseWriter, _ *http.Request) {
			for _, part := range []string{"one ", "two ", rest} {
				need(io.WriteString(w, part))
				w.(http.Flusher).Flush()
			}
		})
	}
	serve(t, flushing("three")).expectRetry(t, "/", "200 one two three", isReplayed)
	large := strings.Repeat("x", 1<<20)
	serve(t, flushing(large)).expectRetry(t, "/", "200 one two "+large, isHeld)
	handler := flushing("three")
	handler.ServeHTTP(disconnected{httptest.NewRecorder()}, keyed(nil))
	equal(t, respond(handler, keyed(nil)).Body.String(), "one two three")
}
