package oncewardhttp

import (
	"bytes"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"time"
)

const (
	// answerMax is the largest response that is buffered. A larger one is sent while it is written, and not stored.
	answerMax = 1 << 20
	// disconnectGrace is how long write errors are hidden from a flushing handler after its client has disconnected.
	// The handler can thus finish its response, which is stored for a retry. After that time the handler gets the write
	// error, because nothing else would stop an endless stream.
	disconnectGrace = 30 * time.Second
)

// recorder buffers a response until it is stored, or until the handler flushes it.
type recorder struct {
	to     http.ResponseWriter
	header http.Header
	// inherited are the headers that outer middlewares had set.
	inherited http.Header
	status    int
	body      bytes.Buffer
	// sent is set once the status has been forwarded. discarded is set once the body is no longer recorded.
	sent, discarded bool
	// finished is set when the middleware has returned. A framework may still write an error response after that.
	finished bool
	// bodyUnknown is set if the request body was not available for the fingerprint. A different request with the same
	// key could then be mistaken for a retry.
	bodyUnknown  bool
	disconnected time.Time
	mayTruncate  bool
	// mayBeTimeout is set if http.TimeoutHandler wrote a 503. The handler may then still be running.
	mayBeTimeout bool
	ran          bool
	panicked     any
}

func newRecorder(to http.ResponseWriter) *recorder {
	return &recorder{to: to, header: to.Header().Clone(), inherited: to.Header().Clone()}
}

func (r *recorder) Header() http.Header {
	if r.finished {
		return r.to.Header()
	}
	return r.header
}

func (r *recorder) WriteHeader(status int) {
	if r.status == 0 && status >= http.StatusOK {
		r.status = status
		r.mayBeTimeout = status == http.StatusServiceUnavailable && isInTimeoutHandler()
		if r.finished {
			r.send()
		}
	}
}

// isInTimeoutHandler reports whether http.TimeoutHandler is a caller. If it is outside the middleware, it runs the
// middleware in another goroutine, and is not on the stack.
func isInTimeoutHandler() bool {
	var callers [32]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for {
		frame, more := frames.Next()
		if frame.Function == "net/http.(*timeoutHandler).ServeHTTP" {
			return true
		}
		if !more {
			return false
		}
	}
}

func (r *recorder) Write(data []byte) (int, error) {
	r.WriteHeader(http.StatusOK)
	tooLate := !r.disconnected.IsZero() && time.Since(r.disconnected) > disconnectGrace
	if !r.discarded && (tooLate || r.body.Len()+len(data) > answerMax) {
		r.Flush()
		r.discard()
	}
	if r.discarded || r.finished {
		return r.to.Write(data)
	}
	if r.sent && r.disconnected.IsZero() {
		if _, err := r.to.Write(data); err != nil {
			r.disconnected = time.Now()
		}
	}
	return r.body.Write(data)
}

// Flush sends what is buffered. Later writes are forwarded immediately.
func (r *recorder) Flush() {
	r.WriteHeader(http.StatusOK)
	r.send()
	if strings.HasPrefix(strings.ToLower(r.header.Get("Content-Type")), "text/event-stream") {
		r.discard()
	}
	_ = http.NewResponseController(r.to).Flush()
}

// MayTruncate is called by a framework adapter whose handler stops writing when the client disconnects. If the client
// does disconnect, the body may be incomplete, and is not stored.
func (r *recorder) MayTruncate() { r.mayTruncate = true }

func (r *recorder) discard() { r.discarded, r.body = true, bytes.Buffer{} }

// SetReadDeadline and SetWriteDeadline are for http.ResponseController. Hijacking is not supported, since what is
// written to a hijacked connection cannot be replayed.
func (r *recorder) SetReadDeadline(deadline time.Time) error {
	return http.NewResponseController(r.to).SetReadDeadline(deadline)
}

func (r *recorder) SetWriteDeadline(deadline time.Time) error {
	return http.NewResponseController(r.to).SetWriteDeadline(deadline)
}

// send forwards the handler's header changes, and the buffered response if there is one.
func (r *recorder) send() {
	if r.sent {
		return
	}
	if !r.finished {
		r.applyHeaders()
	}
	if r.sent = r.status != 0; r.sent {
		r.to.WriteHeader(r.status)
		_, _ = r.to.Write(r.body.Bytes())
	}
}

func (r *recorder) applyHeaders() {
	for name := range r.inherited {
		if _, kept := r.header[name]; !kept {
			delete(r.to.Header(), name)
		}
	}
	for name, values := range r.header {
		if before, found := r.inherited[name]; !found || !slices.Equal(values, before) {
			r.to.Header()[name] = values
		}
	}
}

// finish is called when the middleware returns. Later writes go directly to the underlying writer. After a panic the
// buffered response is dropped, so that a recovery middleware that still holds this writer can respond.
func (r *recorder) finish() {
	r.finished = true
	if !r.sent {
		r.status = 0
		r.discard()
	}
}
