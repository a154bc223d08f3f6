package onceward

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/onceward/onceward/clients/go/internal/access"
	"github.com/onceward/onceward/clients/go/internal/shared"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const (
	// pauseFirst and pauseMax bound the pause before another try, which doubles each time. The maximum is short, so
	// that a call notices the end of an outage before its timeout.
	pauseFirst = 50 * time.Millisecond
	pauseMax   = 500 * time.Millisecond
)

// transport sends the calls of IdempotencyService on a shared stream, or as unary calls if they are large or traced.
type transport struct {
	client oncewardv1.IdempotencyServiceClient
	// credentials is nil on a connection that the application made.
	credentials *access.Credentials
	warnings    shared.Warnings
	begins      beginWindow

	mu      sync.Mutex
	current *stream
	// opener has the credentials that the current stream was opened with.
	opener access.State
	closed bool
}

var errClosed = status.Error(codes.FailedPrecondition, "the client is closed")

func newTransport(client oncewardv1.IdempotencyServiceClient) *transport {
	return &transport{client: client}
}

func (t *transport) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	if t.current != nil {
		t.current.end()
	}
}

// ask retries a call until it gets a response or a permanent error, or ctx ends. try is the timeout of each try; 0
// means none.
func (t *transport) ask(
	ctx context.Context, request *oncewardv1.SessionRequest, try time.Duration,
) (*oncewardv1.SessionResponse, error) {
	retryable := isRetryableStatus
	// A Complete is also retried after Unauthenticated, because its effect has run. During a token rotation, the client
	// and the sidecar may briefly have different tokens.
	if request.GetComplete() != nil {
		retryable = isTransient
	}
	send := func() (*oncewardv1.SessionResponse, error) { return t.send(ctx, request, try) }
	response, err := withRetries(ctx, retryable, send)
	// Log a denial here, because a middleware turns it into a 503 that hides the cause.
	if isDenied(err) {
		t.warnings.Warn("", "the sidecar denied access: "+status.Convert(err).Message())
	}
	return response, err
}

// unary makes an idempotent call outside the stream, with retries for up to callTimeout.
func unary[Request, Response any](
	ctx context.Context, call func(context.Context, Request, ...grpc.CallOption) (*Response, error), request Request,
) (*Response, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return withRetries(ctx, isRetryableStatus, func() (*Response, error) { return call(ctx, request) })
}

func withRetries[Response any](
	ctx context.Context, retryable func(error) bool, send func() (*Response, error),
) (*Response, error) {
	ceiling := pauseFirst
	var before error
	for {
		response, err := send()
		if err != nil && ctx.Err() != nil && before != nil {
			return nil, before // The previous error is more informative than a timeout.
		}
		if err == nil || !retryable(err) {
			return response, err
		}
		pause := retryDelay(err) + rand.N(ceiling)
		if deadline, found := ctx.Deadline(); found && time.Until(deadline) < pause || !sleep(ctx, pause) {
			return nil, err
		}
		before, ceiling = err, min(2*ceiling, pauseMax)
	}
}

func (t *transport) send(
	ctx context.Context, request *oncewardv1.SessionRequest, try time.Duration,
) (*oncewardv1.SessionResponse, error) {
	if try > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, try)
		defer cancel()
	}
	size := proto.Size(request)
	if size > batchBytesMax || isTraced(ctx) {
		return sendAlone(ctx, t.client, request)
	}
	sent := t.credentials.Current()
	response, err := t.sendOnStream(ctx, request, size)
	if t.credentials.ShouldResend(sent, err) {
		response, err = t.sendOnStream(ctx, request, size)
	}
	if info := detailOf[*errdetails.ErrorInfo](err); info.GetReason() == "RESPONSE_TOO_LARGE" {
		return sendAlone(ctx, t.client, request)
	}
	return response, err
}

func (t *transport) sendOnStream(
	ctx context.Context, request *oncewardv1.SessionRequest, size int,
) (*oncewardv1.SessionResponse, error) {
	call := &pendingCall{request: request, size: size, answer: make(chan callAnswer, 1)}
	s := t.enqueue(call)
	if s == nil {
		return nil, errClosed
	}
	select {
	case answer := <-call.answer:
		return answer.response, answer.err
	case <-ctx.Done():
		s.abandon(call)
		return nil, status.FromContextError(ctx.Err()).Err()
	}
}

// enqueue adds the call to the current stream, or to a new stream. It returns nil if the client is closed.
func (t *transport) enqueue(call *pendingCall) *stream {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil
	}
	credentials := t.credentials.Current()
	if t.current != nil && t.opener != credentials {
		t.current.retire()
	}
	if t.current == nil || !t.current.add(call) {
		t.current, t.opener = openStream(credentials.Attach(context.Background()), t.client, call), credentials
	}
	return t.current
}

// sendAlone sends a unary call, with the metadata and the trace of ctx.
func sendAlone(
	ctx context.Context, client oncewardv1.IdempotencyServiceClient, request *oncewardv1.SessionRequest,
) (*oncewardv1.SessionResponse, error) {
	response := &oncewardv1.SessionResponse{}
	var err error
	switch call := request.Call.(type) {
	case *oncewardv1.SessionRequest_Begin:
		answer := &oncewardv1.SessionResponse_Begin{}
		answer.Begin, err = client.Begin(ctx, call.Begin)
		response.Answer = answer
	case *oncewardv1.SessionRequest_Complete:
		answer := &oncewardv1.SessionResponse_Complete{}
		answer.Complete, err = client.Complete(ctx, call.Complete)
		response.Answer = answer
	case *oncewardv1.SessionRequest_Renew:
		answer := &oncewardv1.SessionResponse_Renew{}
		answer.Renew, err = client.Renew(ctx, call.Renew)
		response.Answer = answer
	case *oncewardv1.SessionRequest_Checkpoint:
		answer := &oncewardv1.SessionResponse_Checkpoint{}
		answer.Checkpoint, err = client.Checkpoint(ctx, call.Checkpoint)
		response.Answer = answer
	case *oncewardv1.SessionRequest_Release:
		answer := &oncewardv1.SessionResponse_Release{}
		answer.Release, err = client.Release(ctx, call.Release)
		response.Answer = answer
	}
	return response, err
}

// isTraced reports whether the call belongs to a sampled trace. It is then sent as a unary call, because the shared
// stream cannot carry the trace context of a single call.
func isTraced(ctx context.Context) bool {
	outgoing, _ := metadata.FromOutgoingContext(ctx)
	sampled := func(traceparent string) bool {
		return traceparent != "" && strings.Contains("13579bdf", traceparent[len(traceparent)-1:])
	}
	return slices.ContainsFunc(outgoing.Get("traceparent"), sampled)
}

// isRetryableStatus reports whether a retry may help: the sidecar was unavailable or overloaded, or was not reached.
func isRetryableStatus(err error) bool {
	switch status.Code(err) {
	case codes.Unavailable, codes.DeadlineExceeded:
		return true
	case codes.ResourceExhausted:
		return detailOf[*errdetails.RetryInfo](err) != nil && !isInboxFull(err)
	case codes.Internal, codes.Canceled, codes.Unknown:
		// Proxies report a broken connection with these codes. The sidecar's own errors always have an ErrorInfo.
		return detailOf[*errdetails.ErrorInfo](err) == nil
	default:
		return false
	}
}

// isDenied reports whether the sidecar rejected the caller's credentials or role. The call was then not executed.
func isDenied(err error) bool {
	return status.Code(err) == codes.Unauthenticated || status.Code(err) == codes.PermissionDenied
}

func isInboxFull(err error) bool {
	return detailOf[*errdetails.ErrorInfo](err).GetReason() == "INBOX_FULL"
}

func retryDelay(err error) time.Duration {
	return detailOf[*errdetails.RetryInfo](err).GetRetryDelay().AsDuration()
}

// detailOf returns the detail of type T in an error's status, or nil if there is none.
func detailOf[T proto.Message](err error) (none T) {
	for _, detail := range status.Convert(err).Details() {
		if found, ok := detail.(T); ok {
			return found
		}
	}
	return none
}
