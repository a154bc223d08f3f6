package oncewardhttp

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/internal/shared"
)

// atOnce is the minimal backoff, used after a response that allows a retry. The sidecar adds no delay of its own,
// because the response tells the HTTP client when to retry.
const atOnce = time.Millisecond

// pathMax limits the request path in the text that saveCause stores, so that the failure after the path is not cut off.
const pathMax = 128

// temporaryStatuses invite a retry, so they cannot be stored. They do not prove that nothing has happened.
var temporaryStatuses = []int{
	http.StatusUnauthorized, http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests,
}

type setErrorKey struct{}

// SetError gives the middleware the error behind a handler's response, whose status must be 400 or above. After a
// [onceward.Retryable] error a retry runs the handler again, and after a [onceward.Fatal] error the response is stored,
// whatever its status. A 4xx other than 402 leaves the outcome unknown if the error holds a received response with that
// status. Any other error leaves the decision to the status. The status also decides if InTx marked the error as
// Retryable after a rollback, and the status is a 4xx that can be stored. SetError does nothing if the request is not
// guarded.
func SetError(r *http.Request, err error) {
	if set, found := r.Context().Value(setErrorKey{}).(*atomic.Pointer[error]); found {
		set.Store(&err)
	}
}

// run calls the handler, and decides the outcome by its status and its error.
func (g *guard) run(r *recorder, request *http.Request, next Handler) (onceward.Result, error) {
	r.ran = true
	var set atomic.Pointer[error]
	err := g.call(r, request.WithContext(context.WithValue(request.Context(), setErrorKey{}, &set)), next)
	if set.Load() != nil && *set.Load() != nil && r.status >= 400 && r.panicked == nil {
		err = *set.Load()
	}
	mark := shared.MarkOf(request.Context(), err)
	isDoubtful := r.status >= 400 && g.isDoubtful(r, err, mark.Kind)
	switch {
	case mark.Kind == shared.Fatal && r.status >= 400:
		return r.result(), nil
	case mark.Kind == shared.Retryable && (r.status == 0 || r.status >= 400),
		// After a rollback, a 4xx that can be stored is the application's final response.
		mark.Kind == shared.RolledBack && (r.status == 0 || r.status >= 500 || isDoubtful):
		return onceward.Result{}, onceward.RetryableAfter(err, max(mark.Pause, atOnce))
	}
	if r.status == 0 && (err != nil || isFrameworkWriter(r.to)) {
		g.warnings.Warn(request.Method, "the handler wrote no response inside the middleware, so the outcome is unknown: "+
			"use oncewardecho, oncewardecho5 or oncewardgin, and register middlewares that render errors after it; "+
			"in Fiber, wrap the handler instead of using adaptor.HTTPMiddleware")
		saveCause(request, "no response"+typeSuffix(err))
		return onceward.Result{}, errors.New("the handler wrote no response")
	}
	r.WriteHeader(http.StatusOK)
	failed := fmt.Errorf("the handler responded with %d %s", r.status, http.StatusText(r.status))
	attempt := onceward.AttemptFrom(request.Context())
	// A 4xx is ambiguous too if an inner Once or a transaction of the handler can still succeed on a retry. The
	// response is then not final, and must not be stored and replayed.
	isAmbiguous := isDoubtful || r.status >= 500 || r.status >= 400 && attempt.HasPendingCall()
	switch {
	case !isDoubtful && slices.Contains(g.retryOn, r.status), isAmbiguous && g.ambiguous == Retry:
		return onceward.Result{}, onceward.RetryableAfter(failed, atOnce)
	case isDoubtful, isAmbiguous && (g.ambiguous == Hold || r.status < 500):
		saveCause(request, fmt.Sprint("status ", r.status, typeSuffix(err)))
		return onceward.Result{}, failed
	}
	return r.result(), nil
}

// isDoubtful reports whether an error response can neither be stored nor free the key.
func (g *guard) isDoubtful(r *recorder, err error, mark shared.MarkKind) bool {
	// A copied status describes only the call that it came from. The exception is 402, a declined payment.
	isCopied := r.status < 500 && r.status != http.StatusPaymentRequired && shared.IsCopied(err, r.status)
	switch {
	case isCopied, mark == shared.Foreign, slices.Contains(g.ambiguousOn, r.status):
		return true
	case slices.Contains(g.retryOn, r.status):
		// The route's promise does not cover a status that a provider, an inner call, a timeout or a panic has caused.
		return mark == shared.OfInnerCall || r.mayBeTimeout || r.panicked != nil ||
			errors.Is(err, context.DeadlineExceeded) || shared.HasReceived(err, r.status)
	default:
		return slices.Contains(temporaryStatuses, r.status)
	}
}

// call runs the handler. Under Store and Retry it recovers a panic and records it as a 500 response, and serveOnce
// panics again later. Under Hold there is no response to store, so it saves the cause and lets the panic continue with
// its stack.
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

// saveCause records for operators why the outcome is unknown: the request's method, its path and the failure. It leaves
// out the query and everything after a ";" in the path, because they may contain a secret.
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

// isFrameworkWriter reports whether w is or wraps the writer of echo, gin or Fiber. These frameworks can write a
// response after the middleware has returned, or bypass the middleware's writer. So if the middleware saw no response,
// it cannot assume that the status is 200.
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
