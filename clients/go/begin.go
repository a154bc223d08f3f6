package onceward

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/protobuf/proto"
)

const (
	// callTimeout is how long a call to the sidecar is retried. If the call waits for another attempt or for a lease,
	// the length of that wait is added.
	callTimeout = 5 * time.Second
	// waitMax is the longest wait of one call. A longer wait uses several calls.
	waitMax = 10 * time.Second
)

// newAttemptID returns the ID of one attempt. It must be random, because two callers with the same ID would share an
// attempt.
func newAttemptID() string { return rand.Text() }

// begin calls Begin, and waits for up to s.wait while another attempt is running. The first Begin is sent without a
// wait, which is cheaper and usually enough.
func (c *Client) begin(ctx context.Context, s *settings) (*oncewardv1.BeginResponse, error) {
	response, err := c.beginOnce(ctx, s.begin)
	if response.GetOwnAttempt() {
		// An earlier try of this Begin started an attempt, but its response was lost and the lease has lapsed. The
		// effect never ran, so release that attempt and begin a new one.
		c.release(ctx, s.begin.Address, unusedToken(response))
		s.begin = proto.CloneOf(s.begin)
		s.begin.AttemptId = newAttemptID()
		response, err = c.beginOnce(ctx, s.begin)
	}
	until := time.Now().Add(s.wait)
	for left := s.wait; left > 0 && isBusy(response); left = time.Until(until) {
		wait := min(left, waitMax)
		asked := time.Now()
		next, err := c.beginOnce(ctx, s.waiting(wait))
		if err != nil {
			if ctx.Err() != nil {
				return nil, interrupted(ctx, response)
			}
			return nil, err
		}
		response = next
		// A sidecar that is shutting down or has too many waiting calls responds before the wait is over. Pause in that
		// case, so that this loop does not spin.
		early := min(wait-time.Since(asked), milliseconds(response.RetryAfterMs))
		if isBusy(response) && early > 0 && !sleep(ctx, early) {
			return nil, interrupted(ctx, response)
		}
	}
	return response, err
}

func isBusy(response *oncewardv1.BeginResponse) bool {
	return response.GetOutcome() == oncewardv1.BeginResponse_IN_PROGRESS
}

// interrupted returns the error of a call whose context ended while it waited for another attempt.
func interrupted(ctx context.Context, response *oncewardv1.BeginResponse) error {
	pause := milliseconds(response.RetryAfterMs)
	err := context.Cause(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("the context's deadline expired before that attempt's lease: "+
			"set a later deadline, or a shorter lease with onceward.LeaseTime: %w", err)
	}
	return &NotRun{Outcome: InProgress, RetryAfter: pause, Err: err}
}

// beginOnce sends one Begin, and retries it until it gets a response. If ctx ends, the Begin continues in the
// background, so that any attempt that it started is released instead of lapsing.
func (c *Client) beginOnce(ctx context.Context, begin *oncewardv1.BeginRequest) (*oncewardv1.BeginResponse, error) {
	if ctx.Err() != nil {
		return nil, contextEnded(ctx)
	}
	deadline := time.Now().Add(callTimeout + milliseconds(begin.WaitMs))
	// beginWindow has a limited number of slots for Begins in flight. A Begin that waits for another attempt takes no
	// slot, because it would occupy the slot for its whole wait.
	takesSlot := begin.WaitMs == 0
	if takesSlot {
		if err := c.calls.begins.enter(ctx, ctx.Value(attemptKey{}) != nil); err != nil {
			return nil, err
		}
	}
	type answer struct {
		response *oncewardv1.BeginResponse
		err      error
	}
	answered := make(chan answer, 1)
	background := context.WithoutCancel(ctx)
	go func() {
		response, err := c.askBegin(background, begin, deadline)
		if takesSlot {
			c.calls.begins.leave()
		}
		answered <- answer{response, err}
	}()
	select {
	case got := <-answered:
		if got.err == nil {
			if !isOlder(got.response.GetSidecarVersion()) {
				return got.response, nil
			}
			c.release(ctx, begin.Address, unusedToken(got.response))
			got.err = errSidecarTooOld
		}
		outcome, err := failureOf(got.err)
		if isRetryableStatus(got.err) {
			c.afterwards(func() { c.giveUp(background, begin) })
		}
		notRun := &NotRun{Outcome: outcome, RetryAfter: retryDelay(got.err), Err: err}
		c.outages.warn(notRun)
		return nil, notRun
	case <-ctx.Done():
		c.afterwards(func() {
			if got := <-answered; got.err != nil {
				c.giveUp(background, begin)
			} else {
				c.release(background, begin.Address, unusedToken(got.response))
			}
		})
		return nil, contextEnded(ctx)
	}
}

func (c *Client) askBegin(
	ctx context.Context, begin *oncewardv1.BeginRequest, deadline time.Time,
) (*oncewardv1.BeginResponse, error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	request := &oncewardv1.SessionRequest{Call: &oncewardv1.SessionRequest_Begin{Begin: begin}}
	response, err := c.calls.ask(ctx, request, 0)
	if err != nil {
		return nil, err
	}
	return response.GetBegin(), nil
}

// giveUp cleans up after a Begin that got no response. That Begin may have started an attempt, so giveUp looks the
// attempt up and releases it.
func (c *Client) giveUp(ctx context.Context, begin *oncewardv1.BeginRequest) {
	begin = proto.CloneOf(begin)
	begin.WaitMs = 0
	// ResumeOnly makes the sidecar look up the attempt without starting one.
	begin.ResumeOnly = true
	c.backlog.persist(func() error {
		response, err := c.askBegin(ctx, begin, time.Now().Add(callTimeout))
		c.release(ctx, begin.Address, unusedToken(response))
		return err
	})
}

// unusedToken returns the token of the caller's own attempt, or 0 if the response has none.
func unusedToken(response *oncewardv1.BeginResponse) uint64 {
	if response.GetOwnAttempt() {
		return response.Record.GetFencingToken()
	}
	return response.GetAttempt().GetFencingToken()
}

// release ends an attempt whose effect did not run. It does nothing for the token 0.
func (c *Client) release(ctx context.Context, address *oncewardv1.RecordAddress, token uint64) {
	if token == 0 {
		return
	}
	c.backlog.persist(func() error {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
		defer cancel()
		release := &oncewardv1.ReleaseRequest{Address: address, FencingToken: token}
		_, err := c.calls.ask(ctx, &oncewardv1.SessionRequest{Call: &oncewardv1.SessionRequest_Release{Release: release}}, 0)
		return err
	})
}

func milliseconds(count uint64) time.Duration { return time.Duration(count) * time.Millisecond }
