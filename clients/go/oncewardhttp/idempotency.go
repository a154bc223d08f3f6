// Package oncewardhttp is an HTTP middleware that runs a request once and replays its response to retries.
package oncewardhttp

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/internal/shared"
)

const keyMax = 255

// Ambiguous selects what happens when a handler responds with a status of 500 or above, or panics. Its outcome is then
// unknown. That is also the case after a 401, 408, 425 or 429, after a 4xx that was copied from a provider's error, and
// after a 4xx while an inner call or a transaction can still succeed on a retry. [Store] does not apply to those.
type Ambiguous int

const (
	// Hold blocks the key until an operator resolves it. It is the default, and the safe choice for payments.
	Hold Ambiguous = iota
	// Store stores the response and replays it to retries.
	Store
	// Retry lets a retry run the handler again.
	Retry
)

// An Option changes how requests are guarded.
type Option func(*guard)

// Required rejects POST and PATCH requests without a key with 400. By default they pass through.
func Required() Option { return func(g *guard) { g.required = true } }

// OnAmbiguous sets what happens when a handler's outcome is unknown. The default is [Hold].
func OnAmbiguous(mode Ambiguous) Option { return func(g *guard) { g.ambiguous = mode } }

// AmbiguousOn lists statuses that leave the outcome unknown, besides 401, 408, 425 and 429. Responses with these
// statuses are never stored, and block the key as [Hold] does unless the mode is [Retry]. Do not list a status that the
// route also sends for its own reasons. The handler's own [onceward.Retryable] or [onceward.Fatal] still applies. It
// panics unless every status is from 400 to 599.
func AmbiguousOn(statuses ...int) Option {
	listed := checkedStatuses("AmbiguousOn", statuses)
	return func(g *guard) { g.ambiguousOn = listed }
}

// RetryOn lists statuses that the route sends only if nothing has happened, so that a retry runs the handler again.
// The default is none. [AmbiguousOn] and the handler's own [onceward.Fatal] take precedence. It panics unless every
// status is from 400 to 599.
func RetryOn(statuses ...int) Option {
	listed := checkedStatuses("RetryOn", statuses)
	return func(g *guard) { g.retryOn = listed }
}

func checkedStatuses(option string, statuses []int) []int {
	for _, status := range statuses {
		if status < 400 || status > 599 {
			panic(fmt.Sprintf("oncewardhttp: %s must list statuses from 400 to 599, such as 409 and 429, but has %d",
				option, status))
		}
	}
	return slices.Clone(statuses)
}

// With passes options to every call to the sidecar, such as [onceward.Repeatable] for handlers that use
// onceward.AttemptFrom(r.Context()).FirstTime.
func With(options ...onceward.Option) Option {
	return func(g *guard) { g.options = append(g.options, options...) }
}

// BodyMemory limits the bytes that guarded request bodies occupy in the whole process. Requests over the limit get 503.
// The default is 32 MiB. The minimum is 10 MiB, the limit of one body.
func BodyMemory(bytes int64) Option { return func(g *guard) { g.bodyMemory = max(bytes, bodyMax) } }

// BodyTimeout is how long a request body may send no data before the request gets 408. The default is 30 s. It panics
// unless the timeout is positive.
func BodyTimeout(timeout time.Duration) Option {
	if timeout <= 0 {
		panic(fmt.Sprint("oncewardhttp: BodyTimeout must be positive, got ", timeout))
	}
	return func(g *guard) { g.bodyTimeout = timeout }
}

type guard struct {
	client      *onceward.Client
	required    bool
	ambiguous   Ambiguous
	ambiguousOn []int
	retryOn     []int
	options     []onceward.Option
	bodyMemory  int64
	bodyTimeout time.Duration
	// scope and next are nil in an Adapter, which gets them with each request.
	scope    func(*http.Request) string
	next     http.Handler
	warnings *shared.Warnings
}

// IdempotencyKey returns a middleware for POST and PATCH requests with an Idempotency-Key header. The handler runs once
// per key, and retries get the stored response. Other requests pass through. Authenticate and limit rates before the
// middleware, because a 401, 408, 425 or 429 leaves the outcome unknown unless [RetryOn] lists it.
//
// scope returns the owner of the key, such as the ID of the user or tenant, so that clients cannot read each other's
// responses.
func IdempotencyKey(
	client *onceward.Client, scope func(*http.Request) string, options ...Option,
) func(http.Handler) http.Handler {
	configured := newGuard(client, options)
	return func(next http.Handler) http.Handler {
		// Some routers apply a middleware anew for every request. All copies of the guard share one set of warnings, so
		// each warning is still logged only once.
		g := *configured
		g.scope, g.next = scope, next
		return &g
	}
}

func (g *guard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.serve(w, r, func() string { return g.scope(r) }, func(w http.ResponseWriter, r *http.Request, _ bool) error {
		g.next.ServeHTTP(w, r)
		return nil
	})
}

// A Handler runs the rest of a framework's chain, and returns the application's error, if any, after writing the
// response for it. If guarded is false, w and r are the originals and the error is ignored.
type Handler func(w http.ResponseWriter, r *http.Request, guarded bool) error

// Adapter is [IdempotencyKey] for building the middleware of a framework. If the handler writes an error response and
// returns an error marked by [onceward.Retryable], a retry runs the handler again.
func Adapter(
	client *onceward.Client, options ...Option,
) func(w http.ResponseWriter, r *http.Request, scope func() string, next Handler) {
	return newGuard(client, options).serve
}

func newGuard(client *onceward.Client, options []Option) *guard {
	g := &guard{client: client, bodyMemory: defaultBodyMemory, bodyTimeout: defaultBodyTimeout}
	g.warnings = &shared.Warnings{}
	for _, option := range options {
		option(g)
	}
	return g
}

// identity identifies a guarded request. It is also used as a context key, so that a second instance of this middleware
// in the same chain passes the request through.
type identity struct{ method, owner, key string }

func (g *guard) serve(w http.ResponseWriter, r *http.Request, scopeOf func() string, next Handler) {
	header, found := r.Header["Idempotency-Key"]
	if r.Method != http.MethodPost && r.Method != http.MethodPatch || !found && !g.required {
		_ = next(w, r, false)
		return
	}
	key, err := readKey(header)
	scope := scopeOf()
	if err == nil && scope == "" {
		err = errors.New("a request with an Idempotency-Key must identify its caller")
	}
	if err != nil {
		writeProblem(w, http.StatusBadRequest, err.Error())
		return
	}
	owner := sha256.Sum256([]byte(scope)) // Hashed, because the scope may be a credential.
	id := identity{r.Method, hex.EncodeToString(owner[:16]), key}
	if r.Context().Value(id) != nil {
		_ = next(w, r, false)
		return
	}
	body, release, err := g.readBody(w, r)
	defer release()
	if err != nil {
		rejectBody(w, r, err)
		return
	}
	g.serveOnce(w, r, id, body, next)
}

// serveOnce runs the handler, or replays its response.
func (g *guard) serveOnce(w http.ResponseWriter, r *http.Request, id identity, body []byte, next Handler) {
	answer := newRecorder(w)
	defer answer.finish()
	fingerprint, complete := fingerprintOf(r, body)
	if !complete {
		answer.bodyUnknown = true
		g.warnings.Warn(r.Method, "another middleware consumed the request body, so retries will get 409: "+
			"register IdempotencyKey before it, or restore the body")
	}
	options := append([]onceward.Option{onceward.Detached(), onceward.Fingerprint(fingerprint)}, g.options...)
	effect := func(ctx context.Context, _ *onceward.Attempt) (onceward.Result, error) {
		result, err := g.run(answer, r.WithContext(context.WithValue(ctx, id, true)), next)
		if err == nil && answer.mayTruncate && r.Context().Err() != nil {
			answer.discard()
			result = answer.result()
		}
		return result, err
	}
	stored, err := g.followRedirects(r, id, func(key string) (onceward.Result, error) {
		// The operation is only the HTTP method, and the path is part of the fingerprint. The route's name is not used
		// as the operation, because it depends on where the middleware is mounted.
		return onceward.Once(r.Context(), g.client, r.Method, key, effect, options...)
	})
	switch notRun := (*onceward.NotRun)(nil); {
	case answer.panicked != nil:
		panic(answer.panicked)
	case errors.Is(err, shared.ErrUncommitted) && !answer.sent:
		writeProblem(w, http.StatusInternalServerError, "The outcome of the request is unknown.")
	// If the handler ran, send its response, except after a mismatch. Here a mismatch means that the handler found an
	// effect row from a different request with the same key. The client then gets the mismatch error instead, unless
	// the handler's response has already started.
	case answer.ran && (answer.sent || !isMismatch(err)):
		answer.send() // The handler ran, so its response is valid even if it was not stored.
	case errors.As(err, &notRun):
		refuse(w, notRun)
	default:
		replay(w, stored)
	}
}

// readKey accepts a quoted key, as the IETF draft specifies, and treats an unquoted one as the same key.
func readKey(header []string) (string, error) {
	if len(header) != 1 {
		return "", errors.New("the request must have exactly one Idempotency-Key header")
	}
	key := strings.TrimSpace(header[0])
	if inner, quoted := strings.CutPrefix(key, `"`); quoted && strings.HasSuffix(inner, `"`) {
		key = strings.NewReplacer(`\"`, `"`, `\\`, `\`).Replace(strings.TrimSuffix(inner, `"`))
	}
	unprintable := func(character rune) bool { return character < ' ' || character > '~' }
	if key == "" || len(key) > keyMax || strings.ContainsFunc(key, unprintable) {
		return "", fmt.Errorf("the Idempotency-Key must be 1 to %d printable ASCII characters", keyMax)
	}
	return key, nil
}
