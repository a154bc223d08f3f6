package onceward

import (
	"context"
	"time"

	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
)

// Ask finds out what nobody knows, so that no operator has to: whether the effect of an attempt that crashed, or ended with
// an error, has happened. It asks the target, such as a provider by the attempt's [Attempt.DownstreamKey], and returns
//
//   - the result and true where the effect has happened: it is stored and returned, as if the attempt had returned it;
//   - false where it has not happened and cannot any more: it runs;
//   - an error where that is still not known: the call ends as [Unresolved].
//
// A request of the crashed attempt may still be on its way to the target. Say false only if the target would then refuse
// it or take it for the next one, as it does with the same key.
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

// runsAfter is how long the next attempt has to wait after an effect that has not happened: 0 would leave it to the
// sidecar.
const runsAfter = time.Millisecond

// settle completes an attempt whose fate nobody knows by what the target says of it, and begins again: what the record
// then says holds, whoever has settled it.
func (c *Client) settle(
	ctx context.Context, s *settings, unresolved *oncewardv1.BeginResponse,
) (*oncewardv1.BeginResponse, error) {
	record := unresolved.Record
	if record.GetFencingToken() == 0 {
		return unresolved, nil // A sidecar of an earlier version does not say which attempt it is.
	}
	attempt := newAttempt(c, s, &oncewardv1.Attempt{
		Number: record.Attempts, FencingToken: record.FencingToken, MaybeExecuted: true, Checkpoint: record.Checkpoint,
	})
	result, happened, err := s.ask(ctx, attempt)
	if err != nil {
		return nil, &NotRun{Outcome: Unresolved, Err: err}
	}
	request := &oncewardv1.CompleteRequest{
		Kind: oncewardv1.CompleteRequest_RETRYABLE, Error: "Ask reported that the effect did not happen",
		RetryAfterMs: uint64(runsAfter.Milliseconds()),
	}
	if happened {
		request = successOf(result.message(), s.tombstone)
	}
	if _, err := attempt.complete(ctx, request); err != nil {
		outcome, err := failureOf(err)
		return nil, &NotRun{Outcome: outcome, RetryAfter: retryDelay(err), Err: err}
	}
	sleep(ctx, 2*runsAfter)
	return c.begin(ctx, s)
}
