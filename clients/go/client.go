package onceward

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/onceward/onceward/clients/go/internal/shared"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

const (
	defaultAddress = "127.0.0.1:7600"
	// dialTimeout is how long Dial waits for a sidecar that starts together with its service.
	dialTimeout = 10 * time.Second
	dialPause   = 100 * time.Millisecond
)

// Client asks a sidecar. It is safe for use by several goroutines.
type Client struct {
	calls     *transport
	leases    oncewardv1.LeaseServiceClient
	sequences oncewardv1.SequenceServiceClient
	warnings  shared.Warnings
	defaults  []Option
	close     func() error
	// cleaning is read-locked by whoever stores how an effect ended, or gives back what a caller has left behind.
	cleaning sync.RWMutex
}

// New returns a client on a connection of the caller's own, which the caller closes. The options hold for every call of
// the client, unless the call says otherwise.
func New(conn grpc.ClientConnInterface, defaults ...Option) *Client {
	return &Client{
		calls:     newTransport(oncewardv1.NewIdempotencyServiceClient(conn)),
		leases:    oncewardv1.NewLeaseServiceClient(conn),
		sequences: oncewardv1.NewSequenceServiceClient(conn),
		defaults:  defaults,
		close:     func() error { return nil },
	}
}

// Dial connects to the sidecar at ONCEWARD_ADDRESS, 127.0.0.1:7600 by default, and returns once it answers. It waits
// for it until ctx ends, at most 10 s.
func Dial(ctx context.Context, defaults ...Option) (*Client, error) {
	address := os.Getenv("ONCEWARD_ADDRESS")
	if address == "" {
		address = defaultAddress
	}
	if scheme, rest, found := strings.Cut(address, "://"); found && strings.HasPrefix(scheme, "http") {
		return nil, fmt.Errorf("onceward: the sidecar uses gRPC, not HTTP: change ONCEWARD_ADDRESS from %s to %s",
			address, strings.TrimRight(rest, "/"))
	}
	// The sidecar stands beside the service: no proxy is on the way.
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		return nil, fmt.Errorf("onceward: ONCEWARD_ADDRESS must be host:port or unix:/path, got %q: %w", address, err)
	}
	if err := waitForAnswer(ctx, conn); err != nil {
		conn.Close()
		return nil, fmt.Errorf("onceward: cannot reach a sidecar at %s; start one with `onceward serve`, or set "+
			"ONCEWARD_ADDRESS: %w", address, err)
	}
	client := New(conn, defaults...)
	client.close = conn.Close
	return client, nil
}

// Close ends the client, and its connection if Dial made it. Let every effect end first: what has run and is not stored
// counts as unknown. Results on their way are stored before, and attempts whose callers have left are given up, for 5 s at
// most.
func (c *Client) Close() error {
	cleaned := make(chan struct{})
	go func() {
		c.cleaning.Lock()
		defer c.cleaning.Unlock()
		close(cleaned)
	}()
	select {
	case <-cleaned:
	case <-time.After(callTimeout):
	}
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

// waitForAnswer returns nil once anything answers but a broken connection. Whether the sidecar's store is ready is for
// the calls to find out, which wait for it.
func waitForAnswer(ctx context.Context, conn *grpc.ClientConn) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	for {
		_, err := healthv1.NewHealthClient(conn).Check(ctx, &healthv1.HealthCheckRequest{})
		if status.Code(err) != codes.Unavailable && ctx.Err() == nil {
			return nil
		}
		if !sleep(ctx, dialPause) {
			return errors.Join(err, context.Cause(ctx))
		}
	}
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
