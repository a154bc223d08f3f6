package onceward

import (
	"context"
	"fmt"
	"time"

	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/protobuf/proto"
)

// Result is an effect's result as it is stored. Once keeps any other type as JSON; an effect that returns a Result
// decides itself what is kept.
type Result struct {
	Body []byte
	// ContentType is the media type of the body.
	ContentType string
	// Metadata is anything short that belongs to the result, such as a status code.
	Metadata map[string]string
}

// Once runs the effect if nobody has run it for this operation and key, and returns what it returned. Whoever asks
// later gets the same result, and the effect does not run.
//
// An error of the effect means that nobody knows whether it has happened, unless it is wrapped by [Retryable] or
// [Fatal]. The effect's context ends with the caller's, and when the attempt is lost to another one. What the effect
// returned is stored even if the caller has gone by then.
//
// The error is that of the effect, a [*NotRun] if there is no result, or a [*NotStored] beside the result. An effect
// that returns the error of another Once has ended with an error of its own: it may have done something before, and has
// to say itself if that was [Retryable].
func Once[T any](
	ctx context.Context, client *Client, operation, key string,
	effect func(ctx context.Context, attempt *Attempt) (T, error), options ...Option,
) (T, error) {
	var value T
	var ran, isPending bool
	stored, err := client.run(ctx, operation, key, func(ctx context.Context, attempt *Attempt) (Result, error) {
		var err error
		if value, err = effect(ctx, attempt); err != nil {
			isPending = attempt.HasPendingCall()
			return Result{}, err
		}
		ran = true
		return encode(attempt, value)
	}, options)
	if outer := AttemptFrom(ctx); outer != nil {
		outer.noteInnerCall(operation, key, err, isPending)
	}
	if ran || err != nil {
		return value, err
	}
	return decode[T](stored)
}

// run is Once on results as they are stored. The record is set where the effect has run before.
func (c *Client) run(
	ctx context.Context, operation, key string,
	effect func(context.Context, *Attempt) (Result, error), options []Option,
) (*oncewardv1.Record, error) {
	settings, err := c.settingsOf(operation, key, options)
	if err != nil {
		return nil, &NotRun{Outcome: Refused, Err: err}
	}
	ctx = settings.traced(ctx)
	response, err := c.begin(ctx, settings)
	if err == nil && response.Outcome == oncewardv1.BeginResponse_MISMATCH && len(settings.fingerprints) > 1 {
		settings.begin = proto.CloneOf(settings.begin)
		settings.begin.Fingerprint = fingerprintOf(settings.fingerprints[1])
		response, err = c.begin(ctx, settings)
	}
	if err == nil && response.Outcome == oncewardv1.BeginResponse_UNRESOLVED && settings.ask != nil {
		response, err = c.settle(ctx, settings, response)
	}
	if err != nil {
		return nil, err
	}
	if response.Outcome != oncewardv1.BeginResponse_STARTED || response.Attempt == nil {
		return replay(response)
	}
	attempt := newAttempt(c, settings, response.Attempt)
	if ctx.Err() != nil {
		c.afterwards(func() { c.release(ctx, attempt.address, attempt.Token) })
		return nil, &NotRun{Outcome: NoAnswer, Err: context.Cause(ctx)}
	}
	return nil, attempt.run(ctx, effect)
}

// replay returns the record of an effect that has happened.
func replay(response *oncewardv1.BeginResponse) (*oncewardv1.Record, error) {
	not := &NotRun{Outcome: Unknown, RetryAfter: time.Duration(response.RetryAfterMs) * time.Millisecond}
	switch response.Outcome {
	case oncewardv1.BeginResponse_REPLAY:
		if response.Record.GetState() == oncewardv1.Record_SUCCEEDED {
			return response.Record, nil
		}
		not.Outcome = Failed
	case oncewardv1.BeginResponse_IN_PROGRESS, oncewardv1.BeginResponse_MISMATCH, oncewardv1.BeginResponse_UNRESOLVED,
		oncewardv1.BeginResponse_BACKING_OFF, oncewardv1.BeginResponse_STALE, oncewardv1.BeginResponse_GAP,
		oncewardv1.BeginResponse_CONFLICT:
		not.Outcome = Outcome(response.Outcome.String())
	}
	if text := response.Record.GetLastError(); text != "" {
		not.Err = fmt.Errorf("%s", text)
	}
	return nil, not
}
