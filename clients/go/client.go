package onceward

import (
	"context"
	"sync"
	"time"

	"github.com/onceward/onceward/clients/go/internal/shared"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/grpc"
)

// Client asks a sidecar. It is safe for use by several goroutines.
type Client struct {
	calls     *transport
	leases    oncewardv1.LeaseServiceClient
	sequences oncewardv1.SequenceServiceClient
	inbox     oncewardv1.InboxServiceClient
	warnings  shared.Warnings
	backlog   backlog
	defaults  []Option
	close     func() error
	// cleaning is read-locked by whoever stores how an effect ended, or gives back what a caller has left behind.
	cleaning sync.RWMutex
}

// New returns a client on a connection of the caller's own, which the caller closes. The options hold for every call of
// the client, unless the call says otherwise. TLS and tokens are up to that connection.
func New(conn grpc.ClientConnInterface, defaults ...Option) *Client {
	return &Client{
		calls:     newTransport(oncewardv1.NewIdempotencyServiceClient(conn)),
		leases:    oncewardv1.NewLeaseServiceClient(conn),
		sequences: oncewardv1.NewSequenceServiceClient(conn),
		inbox:     oncewardv1.NewInboxServiceClient(conn),
		defaults:  defaults,
		close:     func() error { return nil },
	}
}

// Close ends the client, and its connection if Dial made it. Let every effect end first: what has run and is not stored
// counts as unknown. Results on their way are stored before, and attempts whose callers have left are given up, for 5 s at
// most.
func (c *Client) Close() error {
	c.calls.begins.close()
	ctx, cleaned := context.WithTimeout(context.Background(), callTimeout)
	go func() {
		defer cleaned()
		c.cleaning.Lock()
		defer c.cleaning.Unlock()
		c.backlog.flush(ctx)
	}()
	<-ctx.Done()
	c.backlog.close()
	c.calls.close()
	return c.close()
}

// afterwards gives something back while its caller goes on. Close waits for it.
func (c *Client) afterwards(clean func()) {
	counted := c.cleaning.TryRLock()
	go func() {
		if counted {
			defer c.cleaning.RUnlock()
		}
		clean()
	}()
}

// sleep reports whether the time has passed before ctx ended.
func sleep(ctx context.Context, duration time.Duration) bool {
	timer := time.NewTimer(duration)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
