package oncewardhttp

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/internal/shared"
)

// atOnce is the backoff after a response that invites a retry. The response itself says when to retry, if at all.
const atOnce = time.Millisecond

// pathMax leaves room for the failure in the name of a checkpoint.
const pathMax = 128

// run calls the handler, and decides the outcome by its status and its error.
func (g *guard) run(r *recorder, request *http.Request, next Handler) (onceward.Result, error) {
	r.ran = true
	err := g.call(r, request, next)
	if marked := shared.Classified(nil); errors.As(err, &marked) {
		// InTx marks every error. If the application turned it into a 4xx, that response is the result.
		class := marked.Classification()
		if !class.Fatal && (r.status == 0 || r.status >= 500 || r.status >= 400 && !class.Automatic) {
			return onceward.Result{}, onceward.RetryableAfter(err, max(class.Pause, atOnce))
		}
	}
	if r.status == 0 && (err != nil || isFrameworkWriter(r.to)) {
		g.warnings.Warn(request.Method, "the handler wrote no response inside the middleware, so the outcome is unknown: "+
			"use oncewardecho or oncewardgin, and register middlewares that render errors after it; "+
			"in Fiber, wrap the handler instead of using adaptor.HTTPMiddleware")
		saveCause(request, "no response"+typeSuffix(err))
		return onceward.Result{}, errors.New("the handler wrote no response")
	}
	r.WriteHeader(http.StatusOK)
	failed := fmt.Errorf("the handler responded with %d %s", r.status, http.StatusText(r.status))
	// The error response for an inner call or a transaction that can still succeed must not be replayed.
	ambiguous := r.status >= 500 || r.status >= 400 && onceward.AttemptFrom(request.Context()).HasPendingCall()
	switch {
	case r.status == http.StatusUnauthorized, r.status == http.StatusRequestTimeout, r.status == http.StatusTooEarly,
		r.status == http.StatusTooManyRequests, ambiguous && g.ambiguous == Retry:
		return onceward.Result{}, onceward.RetryableAfter(failed, atOnce)
	case ambiguous && (g.ambiguous == Hold || r.status < 500):
		saveCause(request, fmt.Sprint("status ", r.status, typeSuffix(err)))
		return onceward.Result{}, failed
	}
	return r.result(), nil
}

// call treats a panic as a 500 response. Under Hold nothing is stored, so the panic continues with its stack.
func (g *guard) call(r *recorder, request *http.Request, next Handler) error {
	if g.ambiguous != Hold {
		defer func() {
			if r.panicked = recover(); r.panicked != nil {
				r.status = http.StatusInternalServerError
				if r.sent {
					r.discard()
				}
			}
		}()
	} else {
		defer func() {
			if value := recover(); value != nil {
				saveCause(request, "panic"+typeSuffix(value))
				panic(value)
			}
		}()
	}
	return next(r, request, true)
}

// saveCause stores the route and the failure. It leaves out the query, which may hold a secret.
func saveCause(request *http.Request, failure string) {
	path, _, _ := strings.Cut(request.URL.EscapedPath(), ";")
	cause := fmt.Sprintf("%s %.*s: %s", request.Method, pathMax, path, failure)
	onceward.AttemptFrom(request.Context()).SaveCause(request.Context(), cause)
}

// typeSuffix names the type of an error or a panic's value, if there is one.
func typeSuffix(value any) string {
	if value == nil {
		return ""
	}
	return ", " + shared.TypeName(value)
}

// isFrameworkWriter reports whether w is or wraps the writer of echo, gin or Fiber. They can respond after the
// middleware has returned, or past its writer, so a handler that wrote nothing does not imply 200.
func isFrameworkWriter(w http.ResponseWriter) bool {
	if _, gin := w.(interface{ WriteHeaderNow() }); gin {
		return true
	}
	path := reflect.Indirect(reflect.ValueOf(w)).Type().PkgPath()
	if strings.HasPrefix(path, "github.com/labstack/echo") || strings.HasPrefix(path, "github.com/valyala/fasthttp") {
		return true
	}
	wrapper, wraps := w.(interface{ Unwrap() http.ResponseWriter })
	return wraps && isFrameworkWriter(wrapper.Unwrap())
}
