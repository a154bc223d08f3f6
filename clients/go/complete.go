package onceward

import (
	"context"
	"crypto/sha256"
	"errors"
	"strings"
	"time"

	"github.com/onceward/onceward/clients/go/internal/shared"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/protobuf/proto"
)

// completeTimeout is how long Complete is retried. It is long because the effect has run, and must not run again.
const completeTimeout = 30 * time.Second

// store records that the effect has happened.
func (a *Attempt) store(ctx context.Context, result *oncewardv1.Result) error {
	if a.Unguarded {
		return nil
	}
	response, err := a.complete(ctx, successOf(result, a.tombstone))
	if err != nil {
		outcome, err := failureOf(err)
		return &NotStored{Outcome: outcome, Err: err}
	}
	switch response.GetOutcome() {
	case oncewardv1.CompleteResponse_STORED, oncewardv1.CompleteResponse_SUPERSEDED:
		return nil
	case oncewardv1.CompleteResponse_ALREADY_STORED:
		if response.ResultDiffers {
			return &NotStored{Outcome: Differs}
		}
		return nil
	case oncewardv1.CompleteResponse_FENCED:
		return &NotStored{Outcome: Fenced}
	case oncewardv1.CompleteResponse_NOT_FOUND:
		return &NotStored{Outcome: NotFound}
	default:
		return &NotStored{Outcome: Unknown}
	}
}

func successOf(result *oncewardv1.Result, tombstone time.Duration) *oncewardv1.CompleteRequest {
	return &oncewardv1.CompleteRequest{
		Kind: oncewardv1.CompleteRequest_SUCCEEDED, Result: result, TombstoneRetentionMs: uint64(tombstone.Milliseconds()),
	}
}

// storeError stores an effect's Retryable or Fatal error. Any other error is not stored, so the lease lapses and the
// outcome is unknown. The lease also lapses if Complete keeps failing. That is safe, because the lapse policy then
// applies as after a crash. storeError returns a NotStored only if it could not store a Fatal error.
func (a *Attempt) storeError(ctx context.Context, err error) error {
	said := endingOf(err)
	if said == nil || a.Unguarded {
		return nil
	}
	request := &oncewardv1.CompleteRequest{Kind: oncewardv1.CompleteRequest_RETRYABLE, Error: plain(err.Error())}
	if said.fatal {
		request.Kind = oncewardv1.CompleteRequest_FAILED
		request.TombstoneRetentionMs = uint64(a.tombstone.Milliseconds())
	} else if said.after != 0 {
		request.RetryAfterMs = uint64(max(said.after.Milliseconds(), 1)) // 0 would select the default backoff.
	}
	if _, err := a.complete(ctx, request); err != nil && said.fatal {
		outcome, err := failureOf(err)
		return &NotStored{Outcome: outcome, Err: err}
	}
	return nil
}

// plain replaces invalid UTF-8, because gRPC ends the stream if a message contains any.
func plain(text string) string { return strings.ToValidUTF8(text, "�") }

func (r Result) message() *oncewardv1.Result {
	metadata := make(map[string]string, len(r.Metadata))
	for name, text := range r.Metadata {
		metadata[plain(name)] = plain(text)
	}
	return &oncewardv1.Result{Body: r.Body, ContentType: plain(r.ContentType), Metadata: metadata}
}

// complete retries a Complete until it gets a response, even if the caller's context has ended. After completeTimeout,
// the backlog continues the retries in the background. complete then returns the error, unless [RetryFor] allows it to
// keep trying.
func (a *Attempt) complete(
	ctx context.Context, request *oncewardv1.CompleteRequest,
) (*oncewardv1.CompleteResponse, error) {
	request.Address, request.FencingToken = a.address, a.Token
	response, err := a.client.completeOrDefer(ctx, request)
	for err != nil && a.retryComplete != nil && !errors.Is(err, shared.ErrSimulatedCrash) {
		if outcome, _ := failureOf(err); outcome == Refused || !a.retryComplete() {
			break
		}
		response, err = a.client.askComplete(ctx, request, callTimeout)
	}
	return response, err
}

func (c *Client) completeOrDefer(
	ctx context.Context, request *oncewardv1.CompleteRequest,
) (*oncewardv1.CompleteResponse, error) {
	if c.cleaning.TryRLock() {
		defer c.cleaning.RUnlock()
	}
	response, err := c.askComplete(ctx, request, completeTimeout)
	if isTransient(err) {
		request = proto.CloneOf(request) // The application may reuse the bytes of its result.
		c.backlog.add(func() error {
			_, err := c.askComplete(ctx, request, callTimeout)
			return err
		}, proto.Size(request))
	}
	return response, err
}

// askComplete sends a Complete. After a permanent error it tries again with less of the result, because a proxy may
// have rejected the message for its size. Recording that the effect ran matters more than storing its result.
func (c *Client) askComplete(
	ctx context.Context, request *oncewardv1.CompleteRequest, timeout time.Duration,
) (*oncewardv1.CompleteResponse, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	for {
		call := &oncewardv1.SessionRequest{Call: &oncewardv1.SessionRequest_Complete{Complete: request}}
		response, err := c.calls.ask(ctx, call, callTimeout)
		if err == nil {
			return response.GetComplete(), nil
		}
		if request = withLess(request); request == nil || isRetryableStatus(err) || isDenied(err) {
			return nil, err
		}
	}
}

// withLess returns the request without the result's body, or without the result if it has no body. It returns nil if
// there is no result to remove.
func withLess(request *oncewardv1.CompleteRequest) *oncewardv1.CompleteRequest {
	if request.Result == nil {
		return nil
	}
	less := proto.Clone(request).(*oncewardv1.CompleteRequest)
	if body := request.Result.Body; len(body) > 0 {
		digest := sha256.Sum256(body)
		less.Result.Body, less.Result.BodySize, less.Result.BodySha256 = nil, uint64(len(body)), digest[:]
	} else {
		less.Result = nil
	}
	return less
}
