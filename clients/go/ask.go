package onceward

import (
	"context"
	"time"

	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
)

// Ask sets the function to call when an earlier attempt crashed or failed with an unknown outcome. By default, an
// operator must resolve such a record. The function checks with the target whether the effect happened, usually by
// [Attempt.DownstreamKey], and returns:
//
//   - the result and true if it happened. The result is stored and returned as if the attempt had returned it.
//   - false if it did not happen. The effect then runs.
//   - an error if the outcome is still unknown. The call then fails with [Unresolved].
//
// A request of the crashed attempt may still be in flight. Return false only if the target would reject or deduplicate
// that request, for example by its idempotency key. The effect must do nothing except send the request that the
// function checks. If the function returns true, the whole effect is skipped, including any other work in it.
func Ask[T any](ask func(ctx context.Context, attempt *Attempt) (result T, happened bool, err error)) Option {
	return func(s *settings) {
		s.ask = func(ctx context.Context, attempt *Attempt) (Result, bool, error) {
			value, happened, err := ask(ctx, attempt)
			if err != nil || !happened {
				return Result{}, false, err
			}
			result, err := encode(attempt, value)
			return result, true, err
		}
	}
}

// minBackoff is the backoff that is stored when Ask reports that the effect did not happen. It is not 0, because 0
// would select the sidecar's default backoff.
const minBackoff = time.Millisecond

// settle completes an unresolved attempt with the outcome that Ask reports, and calls Begin again. If another caller
// resolved the record first, that Begin returns the other caller's outcome.
func (c *Client) settle(
	ctx context.Context, s *settings, unresolved *oncewardv1.BeginResponse,
) (*oncewardv1.BeginResponse, error) {
	record := unresolved.Record
	attempt := newAttempt(c, s, &oncewardv1.Attempt{
		Number: record.Attempts, FencingToken: record.FencingToken, MaybeExecuted: true, Checkpoint: record.Checkpoint,
	})
	result, happened, err := s.ask(ctx, attempt)
	if err != nil {
		return nil, &NotRun{Outcome: Unresolved, Err: windowError(s.begin, record, heldError(s.begin.Address, err))}
	}
	request := &oncewardv1.CompleteRequest{
		Kind: oncewardv1.CompleteRequest_RETRYABLE, Error: "Ask reported that the effect did not happen",
		RetryAfterMs: uint64(minBackoff.Milliseconds()),
	}
	if happened {
		request = successOf(result.message(), s.tombstone)
		request.LookedUp = true
	}
	if _, err := attempt.complete(ctx, request); err != nil {
		outcome, err := failureOf(err)
		return nil, &NotRun{Outcome: outcome, RetryAfter: retryDelay(err), Err: err}
	}
	sleep(ctx, 2*minBackoff) // Waits out the backoff, so that the Begin is not rejected.
	return c.begin(ctx, s)
}
