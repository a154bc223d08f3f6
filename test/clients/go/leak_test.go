package client_test

import (
	"context"
	"errors"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardtest"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
)

// goroutines counts those of the client.
func goroutines() int {
	stacks := make([]byte, 1<<24)
	stacks = stacks[:runtime.Stack(stacks, true)]
	return strings.Count(string(stacks), "created by github.com/onceward/onceward/clients/go.")
}

func TestNothingIsLeftOfCallersThatHaveGone(t *testing.T) {
	before := goroutines()
	client := oncewardtest.New(t)
	running, finish := make(chan struct{}), make(chan struct{})
	go func() {
		_, _ = onceward.Once(t.Context(), client, "charge", "k", func(context.Context, *onceward.Attempt) (int, error) {
			close(running)
			<-finish
			return 1, nil
		})
	}()
	<-running
	ended := make(chan error)
	for range 200 {
		go func() {
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			defer cancel()
			_, err := onceward.Once(ctx, client, "charge", "k", func(context.Context, *onceward.Attempt) (int, error) {
				t.Error("it ran twice")
				return 2, nil
			})
			ended <- err
		}()
	}
	for range 200 {
		if err := <-ended; !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	}
	close(finish)
	client.Close()
	eventually(t, "the end of every goroutine", func() bool { return goroutines() <= before })
}

// A sidecar that takes connections and says nothing fails each call with its context, and leaks nothing.
func TestASilentSidecarHoldsUpNobody(t *testing.T) {
	before := goroutines()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	conn, err := grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	client := onceward.New(conn)
	for what, call := range callsOf(client) {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		if err := call(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: got %v", what, err)
		}
		cancel()
	}
	client.Close()
	conn.Close()
	eventually(t, "the end of every goroutine", func() bool { return goroutines() <= before })
}

// silentConn responds to nothing.
type silentConn struct{}

func (silentConn) Invoke(ctx context.Context, _ string, _, _ any, _ ...grpc.CallOption) error {
	<-ctx.Done()
	return status.FromContextError(ctx.Err()).Err()
}

func (c silentConn) NewStream(
	ctx context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption,
) (grpc.ClientStream, error) {
	return nil, c.Invoke(ctx, method, nil, nil)
}

func TestACallReturnsAtItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := onceward.New(silentConn{})
		for what, call := range callsOf(client) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			started := time.Now()
			if err := call(ctx); !errors.Is(err, context.DeadlineExceeded) || time.Since(started) != time.Second {
				t.Errorf("%s: got %v after %v", what, err, time.Since(started))
			}
			cancel()
		}
		time.Sleep(time.Hour) // The clock is virtual. It would stop while Close waits for the background calls.
		client.Close()
	})
}

func callsOf(client *onceward.Client) map[string]func(context.Context) error {
	return map[string]func(context.Context) error{
		"Once": func(ctx context.Context) error {
			_, err := onceward.Once(ctx, client, "charge", "k",
				func(context.Context, *onceward.Attempt) (int, error) { return 1, nil })
			return err
		},
		"Handle": func(ctx context.Context) error {
			return onceward.Handle(ctx, client, "charge", "k", func(context.Context, *onceward.Attempt) error { return nil }).Err
		},
		"WithLease": func(ctx context.Context) error {
			return client.WithLease(ctx, "k", time.Second, func(context.Context, onceward.Lease) error { return nil })
		},
	}
}
