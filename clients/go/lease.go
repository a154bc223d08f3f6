package onceward

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
)

// Lease is the lease that [Client.WithLease] passes to its function.
type Lease struct {
	// Token is the fencing token, which increases with every holder of the resource. Write the token to the resource
	// before you read the resource, and make each later write conditional on the resource still having this token.
	Token uint64
}

// WithLease runs a function while it holds an exclusive lease on the resource, and renews the lease until the function
// returns. ttl is how long the lease lasts without a renewal.
//
// If the lease is lost, the function's context ends with the cause [ErrLeaseLost], and WithLease returns that error. It
// returns a [*NotRun] if another caller holds the resource for longer than [Wait], 10 s by default.
func (c *Client) WithLease(
	ctx context.Context, resource string, ttl time.Duration,
	run func(ctx context.Context, lease Lease) error, options ...Option,
) error {
	s, err := c.settingsOf("", resource, slices.Concat(options, []Option{LeaseTime(ttl)}))
	if err != nil {
		return &NotRun{Outcome: Refused, Err: err}
	}
	ctx = s.traced(ctx)
	request := &oncewardv1.AcquireRequest{
		Namespace: s.begin.Address.Namespace, Resource: resource, TtlMs: s.begin.LeaseMs,
		Owner: s.begin.Owner, AttemptId: s.begin.AttemptId,
	}
	acquired, until, err := c.acquire(ctx, request, s.wait)
	if err != nil {
		return err
	}
	running, lose := context.WithCancelCause(ctx)
	renewing, stop := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		c.keepLease(renewing, request, acquired, until, lose)
	}()
	defer func() {
		lose(nil) // Cancel the function's remaining work before another caller can acquire the lease.
		stop()
		<-ended
		c.releaseLease(context.WithoutCancel(ctx), request, acquired)
	}()
	err = run(running, Lease{Token: acquired.FencingToken})
	if lost := context.Cause(running); errors.Is(lost, ErrLeaseLost) && !errors.Is(err, ErrLeaseLost) {
		return errors.Join(lost, err)
	}
	return err
}

// acquire acquires the lease, and waits if another caller holds it. The returned time is when the lease expires unless
// it is renewed.
func (c *Client) acquire(
	ctx context.Context, request *oncewardv1.AcquireRequest, wait time.Duration,
) (*oncewardv1.AcquireResponse, time.Time, error) {
	until := time.Now().Add(wait)
	retryDeadline := time.Now().Add(callTimeout + wait)
	for mustConfirm := false; ; {
		left := max(time.Until(until), 0)
		if mustConfirm {
			left = 0
		}
		request.WaitMs = uint64(min(left, waitMax).Milliseconds())
		try, cancel := context.WithTimeout(ctx, callTimeout+min(left, waitMax))
		sentAt := time.Now()
		response, err := c.leases.Acquire(try, request)
		cancel()
		pause := retryDelay(err) + rand.N(2*pauseFirst)
		switch {
		case ctx.Err() != nil:
			c.afterwards(func() { c.abandonAcquire(context.WithoutCancel(ctx), request) })
			return nil, time.Time{}, contextEnded(ctx)
		case err != nil && (!isRetryableStatus(err) || time.Now().Add(pause).After(retryDeadline)):
			outcome, err := failureOf(err)
			return nil, time.Time{}, &NotRun{Outcome: outcome, Err: err}
		case response.GetOutcome() == oncewardv1.AcquireResponse_ACQUIRED:
			validity := milliseconds(response.ValidityMs)
			if request.WaitMs == 0 || time.Since(sentAt) < validity/renewShareAfterFailure {
				return response, sentAt.Add(validity), nil
			}
			// The lease was granted at an unknown moment during the wait, so its expiry is unknown too. Repeat the call
			// without a wait, which returns the same lease and the time that it has left.
			mustConfirm = true
			continue
		case err == nil:
			mustConfirm = false
			pause = min(milliseconds(response.RetryAfterMs), time.Until(until))
			if pause <= 0 {
				held := fmt.Errorf("%s is held by %q", request.Resource, response.Owner)
				refused := &NotRun{Outcome: InProgress, RetryAfter: milliseconds(response.RetryAfterMs), Err: held}
				return nil, time.Time{}, refused
			}
		}
		sleep(ctx, pause)
	}
}

// keepLease renews the lease until ctx ends. It calls lose if the lease expires or is revoked.
func (c *Client) keepLease(
	ctx context.Context, request *oncewardv1.AcquireRequest, acquired *oncewardv1.AcquireResponse,
	until time.Time, lose context.CancelCauseFunc,
) {
	validity := milliseconds(acquired.ValidityMs)
	pause := min(validity, time.Until(until)) / renewShare
	for sleep(ctx, min(pause, time.Until(until))) {
		if !time.Now().Before(until) {
			lose(fmt.Errorf("%w: no renewal succeeded in time", ErrLeaseLost))
			return
		}
		sentAt := time.Now()
		try, cancel := context.WithDeadline(ctx, until)
		response, err := c.leases.Renew(try, &oncewardv1.LeaseServiceRenewRequest{
			Namespace: request.Namespace, Resource: request.Resource, LeaseId: acquired.LeaseId,
			FencingToken: acquired.FencingToken, TtlMs: request.TtlMs,
		})
		cancel()
		pause = validity / renewShareAfterFailure
		if err != nil {
			continue
		}
		if response.Outcome != oncewardv1.LeaseServiceRenewResponse_RENEWED {
			lose(fmt.Errorf("%w: it was revoked or acquired by another holder", ErrLeaseLost))
			return
		}
		validity = milliseconds(response.ValidityMs)
		until = sentAt.Add(validity)
		pause = validity / renewShare
	}
}

// releaseLease releases the lease. Errors are ignored, because the lease will expire anyway.
func (c *Client) releaseLease(
	ctx context.Context, request *oncewardv1.AcquireRequest, acquired *oncewardv1.AcquireResponse,
) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, _ = c.leases.Release(ctx, &oncewardv1.LeaseServiceReleaseRequest{
		Namespace: request.Namespace, Resource: request.Resource, LeaseId: acquired.LeaseId,
		FencingToken: acquired.FencingToken,
	})
}

// abandonAcquire cleans up after a canceled Acquire, which may have succeeded. It repeats the call to get the lease's
// token, and then releases the lease.
func (c *Client) abandonAcquire(ctx context.Context, request *oncewardv1.AcquireRequest) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	request.WaitMs = 0
	response, err := c.leases.Acquire(ctx, request)
	if err == nil && response.Outcome == oncewardv1.AcquireResponse_ACQUIRED {
		c.releaseLease(ctx, request, response)
	}
}
