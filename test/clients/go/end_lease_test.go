package client_test

import (
	"context"
	"database/sql"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/grpc"
)

func TestAnUnknownOutcomeEndsTheLeaseOnlyIfThatIsSafe(t *testing.T) {
	repeatable := []onceward.Option{onceward.Repeatable()}
	ask := onceward.Ask(func(context.Context, *onceward.Attempt) (bool, bool, error) { return false, false, nil })
	nothing := func(*onceward.Attempt) {}
	for name, c := range map[string]struct {
		options []onceward.Option
		before  func(*onceward.Attempt)
		want    onceward.Outcome
	}{
		"error":          {repeatable, nothing, ""},
		"panic":          {repeatable, func(*onceward.Attempt) { panic(errBroken) }, ""},
		"not repeatable": {nil, nothing, onceward.InProgress},
		"ask":            {append(repeatable, ask), nothing, onceward.InProgress},
		"ambiguous":      {repeatable, (*onceward.Attempt).AmbiguousFromHere, onceward.InProgress},
	} {
		t.Run(name, func(t *testing.T) {
			beside(t, func(t *testing.T, client *onceward.Client) {
				func() {
					defer func() { equal(t, recover() != nil, name == "panic") }()
					_, err := call(t, client, func(_ context.Context, a *onceward.Attempt) (bool, error) {
						c.before(a)
						return false, errBroken
					})
					equal(t, errors.Is(err, errBroken), true)
				}()
				maybe, err := call(t, client, func(_ context.Context, a *onceward.Attempt) (bool, error) {
					return a.MaybeExecuted, nil
				})
				equal(t, outcomeOf(err), c.want)
				equal(t, maybe, c.want == "")
			}, c.options...)
		})
	}
}

func TestARollbackAfterAnAmbiguousStepKeepsTheLease(t *testing.T) {
	_, err := call(t, dial(t), func(ctx context.Context, a *onceward.Attempt) (int, error) {
		a.AmbiguousFromHere()
		return onceward.InTx(ctx, a, databases[0].open(t), func(context.Context, *sql.Tx) (int, error) {
			return 0, errBroken
		})
	}, onceward.Repeatable())
	equal(t, err, errBroken)
	equal(t, recordOf(t).GetState(), oncewardv1.Record_IN_PROGRESS)
}

// slowHeartbeats delays heartbeats, and notes whether the end of the lease overtakes one.
type slowHeartbeats struct {
	*grpc.ClientConn
	inFlight, endedInOrder atomic.Bool
}

func (c *slowHeartbeats) Invoke(ctx context.Context, method string, in, out any, options ...grpc.CallOption) error {
	if renew, found := in.(*oncewardv1.RenewRequest); renew.GetEndLease() {
		c.endedInOrder.Store(!c.inFlight.Load())
	} else if found {
		c.inFlight.Store(true)
		defer c.inFlight.Store(false)
		time.Sleep(200 * time.Millisecond)
	}
	return c.ClientConn.Invoke(ctx, method, in, out, options...)
}

func TestTheLeaseEndsAfterAHeartbeatInFlight(t *testing.T) {
	conn := &slowHeartbeats{ClientConn: connect(t)}
	// Calls of a sampled trace are unary, so Invoke sees them.
	sampled := func(context.Context) string { return "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01" }
	_, err := call(t, onceward.New(conn), func(context.Context, *onceward.Attempt) (int, error) {
		eventually(t, "a heartbeat", conn.inFlight.Load)
		return 0, errBroken
	}, onceward.Repeatable(), onceward.LeaseTime(shortLease), onceward.Traceparent(sampled))
	equal(t, err, errBroken)
	equal(t, conn.endedInOrder.Load(), true)
}
