package client_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceward/onceward/clients/go"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/grpc"
)

const slowLeaseTTL = 30 * time.Second

// slowLeases grants a lease immediately but responds late. After its last response it is silent.
type slowLeases struct {
	silentConn
	responses int
	expiresAt time.Time
}

func (c *slowLeases) Invoke(ctx context.Context, method string, in, out any, _ ...grpc.CallOption) error {
	if c.responses == 0 {
		return c.silentConn.Invoke(ctx, method, in, out)
	}
	c.responses--
	c.expiresAt = time.Now().Add(slowLeaseTTL)
	time.Sleep(time.Second)
	validity := uint64(slowLeaseTTL.Milliseconds())
	switch response := out.(type) {
	case *oncewardv1.AcquireResponse:
		response.Outcome, response.ValidityMs = oncewardv1.AcquireResponse_ACQUIRED, validity
	case *oncewardv1.LeaseServiceRenewResponse:
		response.Outcome, response.ValidityMs = oncewardv1.LeaseServiceRenewResponse_RENEWED, validity
	}
	return nil
}

func TestALeaseIsLostWhenItExpiresInTheStoreAfterASlowResponse(t *testing.T) {
	for rpc, responses := range map[string]int{"Acquire": 1, "Renew": 2} {
		synctest.Test(t, func(t *testing.T) {
			store := &slowLeases{responses: responses}
			client := onceward.New(store)
			defer client.Close()
			var lostAt time.Time
			err := client.WithLease(t.Context(), "job", slowLeaseTTL, func(ctx context.Context, _ onceward.Lease) error {
				<-ctx.Done()
				lostAt = time.Now()
				return nil
			})
			if !errors.Is(err, onceward.ErrLeaseLost) || store.responses > 0 {
				t.Errorf("%s: got %v with %d responses left", rpc, err, store.responses)
			}
			if lostAt.After(store.expiresAt) {
				t.Errorf("%s: the lease was lost %v after it had expired", rpc, lostAt.Sub(store.expiresAt))
			}
		})
	}
}
