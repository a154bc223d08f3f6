// Package oncewardgin is the Idempotency-Key middleware for gin.
package oncewardgin

import (
	"bufio"
	"errors"
	"net"
	"net/http"

	"github.com/gin-gonic/gin"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
)

// IdempotencyKey is [oncewardhttp.IdempotencyKey] for gin. Register it after authentication, and before any middleware
// that renders c.Errors; scope returns the ID of the user or tenant.
func IdempotencyKey(
	client *onceward.Client, scope func(*gin.Context) string, options ...oncewardhttp.Option,
) gin.HandlerFunc {
	serve := oncewardhttp.Adapter(client, options...)
	return func(c *gin.Context) {
		ran := false
		serve(c.Writer, c.Request, func() string { return scope(c) },
			func(w http.ResponseWriter, r *http.Request, guarded bool) error {
				ran = true
				if guarded {
					return record(c, w, r)
				}
				c.Next()
				return nil
			})
		if !ran {
			c.Abort() // Otherwise gin would run the handler after a replay.
		}
	}
}

// Attempt returns the attempt of a guarded request, or nil if the request has no Idempotency-Key.
func Attempt(c *gin.Context) *onceward.Attempt { return onceward.AttemptFrom(c.Request.Context()) }

// record runs the remaining handlers with the middleware's writer, and returns the errors that they added to
// c.Errors, or nil.
func record(c *gin.Context, w http.ResponseWriter, r *http.Request) error {
	outer, request, errorsBefore := c.Writer, c.Request, len(c.Errors)
	defer func() { c.Writer, c.Request = outer, request }()
	inner := &writer{ResponseWriter: outer, to: w, status: outer.Status(), size: notWritten}
	c.Writer, c.Request = inner, r
	c.Next()
	if len(c.Errors) <= errorsBefore {
		inner.WriteHeaderNow()
		return nil
	}
	if !inner.Written() {
		outer.WriteHeader(inner.status) // An outer middleware may still render the error.
	}
	var added []error
	for _, each := range c.Errors[errorsBefore:] {
		added = append(added, each.Err)
	}
	if len(added) == 1 {
		return added[0] // The cause of a hold names the error's type.
	}
	return errors.Join(added...)
}

// notWritten is the size that gin reports until the status is final.
const notWritten = -1

// writer is a gin.ResponseWriter that forwards to the middleware's writer. As in gin, the status can change until the
// first write.
type writer struct {
	gin.ResponseWriter
	to           http.ResponseWriter
	status, size int
}

func (w *writer) Header() http.Header         { return w.to.Header() }
func (w *writer) Status() int                 { return w.status }
func (w *writer) Size() int                   { return w.size }
func (w *writer) Written() bool               { return w.size != notWritten }
func (w *writer) Unwrap() http.ResponseWriter { return w.to }

func (w *writer) WriteHeader(status int) {
	if status > 0 && !w.Written() {
		w.status = status
	}
}

func (w *writer) WriteHeaderNow() {
	if !w.Written() {
		w.size = 0
		w.to.WriteHeader(w.status)
	}
}

func (w *writer) Write(data []byte) (int, error) {
	w.WriteHeaderNow()
	count, err := w.to.Write(data)
	w.size += count
	return count, err
}

func (w *writer) WriteString(text string) (int, error) { return w.Write([]byte(text)) }

func (w *writer) Flush() {
	w.WriteHeaderNow()
	_ = http.NewResponseController(w.to).Flush()
}

// CloseNotify lets c.Stream stop when the client disconnects. After a disconnect the response may be truncated, so its
// body is not stored.
func (w *writer) CloseNotify() <-chan bool {
	w.to.(interface{ MayTruncate() }).MayTruncate()
	return w.ResponseWriter.CloseNotify()
}

func (w *writer) Hijack() (net.Conn, *bufio.ReadWriter, error) { return nil, nil, http.ErrNotSupported }
