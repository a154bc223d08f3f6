package client_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardgrpc"
	"github.com/onceward/onceward/clients/go/oncewardtest"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// counter is a service whose messages every module of gRPC has: it answers how often it was called, or fails as asked.
type counter struct {
	healthv1.UnimplementedHealthServer
	calls atomic.Int32
	fails codes.Code
}

func (c *counter) Check(context.Context, *healthv1.HealthCheckRequest) (*healthv1.HealthCheckResponse, error) {
	count := c.calls.Add(1)
	if c.fails != codes.OK {
		return nil, status.Errorf(c.fails, "failed %d", count)
	}
	return &healthv1.HealthCheckResponse{Status: healthv1.HealthCheckResponse_ServingStatus(count)}, nil
}

func openCounter(t *testing.T, fails codes.Code, mode oncewardgrpc.Ambiguous) (*counter, healthv1.HealthClient) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	key := oncewardgrpc.Key((*healthv1.HealthCheckRequest).GetService, func(*healthv1.HealthCheckRequest) onceward.Option {
		return onceward.Wait(0)
	}).OnAmbiguous(mode)
	ada := func(context.Context) string { return "ada" }
	server := grpc.NewServer(grpc.ChainUnaryInterceptor(oncewardgrpc.UnaryServerInterceptor(dial(t), ada, key)))
	service := &counter{fails: fails}
	healthv1.RegisterHealthServer(server, service)
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	conn, err := grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return service, healthv1.NewHealthClient(conn)
}

func TestARepeatedCallGetsTheFirstAnswer(t *testing.T) {
	for _, test := range []struct {
		name  string
		fails codes.Code
		mode  oncewardgrpc.Ambiguous
		again codes.Code
		calls int32
	}{
		{"a message is repeated", codes.OK, oncewardgrpc.Hold, codes.OK, 1},
		{"a final error is repeated", codes.NotFound, oncewardgrpc.Hold, codes.NotFound, 1},
		{"a rate limit holds", codes.ResourceExhausted, oncewardgrpc.Hold, codes.Aborted, 1},
		{"an ambiguous error holds", codes.Internal, oncewardgrpc.Hold, codes.Aborted, 1},
		{"an ambiguous error is repeated", codes.Internal, oncewardgrpc.Store, codes.Internal, 1},
		{"an ambiguous error runs again", codes.Internal, oncewardgrpc.Retry, codes.Internal, 2},
	} {
		t.Run(test.name, func(t *testing.T) {
			service, client := openCounter(t, test.fails, test.mode)
			request := &healthv1.HealthCheckRequest{Service: keyOf(t)}
			first, err := client.Check(t.Context(), request)
			if status.Code(err) != test.fails {
				t.Errorf("the first call got %v", err)
			}
			time.Sleep(10 * time.Millisecond)
			again, err := client.Check(t.Context(), request)
			if status.Code(err) != test.again || again.GetStatus() != first.GetStatus() {
				t.Errorf("the second call got %v, %v", again, err)
			}
			if service.calls.Load() != test.calls {
				t.Errorf("the handler ran %d times, want %d", service.calls.Load(), test.calls)
			}
			if _, err := client.Check(t.Context(), &healthv1.HealthCheckRequest{}); status.Code(err) != codes.InvalidArgument {
				t.Errorf("a call without a key got %v", err)
			}
		})
	}
}

// callGuarded calls a handler through the interceptor, with the test's key.
func callGuarded(t *testing.T, client *onceward.Client, handler grpc.UnaryHandler) error {
	method := oncewardgrpc.Key((*healthv1.HealthCheckRequest).GetService)
	request, info := &healthv1.HealthCheckRequest{Service: keyOf(t)}, &grpc.UnaryServerInfo{FullMethod: "/health/Check"}
	_, err := oncewardgrpc.UnaryServerInterceptor(client, oneUser, method)(t.Context(), request, info, handler)
	return err
}

func TestOnlyACallWithARequestIDIsProtected(t *testing.T) {
	type ChargeRequest = errdetails.RequestInfo
	key := oncewardgrpc.Key(func(r *ChargeRequest) string {
		return cmp.Or(r.RequestId, rand.Text()) // crypto/rand
	})
	guard := oncewardgrpc.UnaryServerInterceptor(dial(t), oneUser, key)
	info, charges := &grpc.UnaryServerInfo{FullMethod: "/Pay/Charge"}, map[string]int{}
	for _, id := range []string{keyOf(t), keyOf(t), "", ""} {
		need(guard(t.Context(), &ChargeRequest{RequestId: id}, info, func(_ context.Context, request any) (any, error) {
			charges[id]++
			return request, nil
		}))
	}
	equal(t, charges[keyOf(t)], 1)
	equal(t, charges[""], 2)
}

func TestARetryableStatusIsNotStored(t *testing.T) {
	client, calls := dial(t), 0
	for range 2 {
		err := callGuarded(t, client, func(context.Context, any) (any, error) {
			calls++
			return nil, onceward.Retryable(status.Error(codes.FailedPrecondition, "the account is locked"))
		})
		equal(t, status.Code(err), codes.FailedPrecondition)
		time.Sleep(5 * time.Millisecond) // A released key has a backoff of 1 ms.
	}
	equal(t, calls, 2)
}

func TestAHandlerWithoutAnAnswerDoesNotEndTheProcess(t *testing.T) {
	ada := func(context.Context) string { return "ada" }
	guard := oncewardgrpc.UnaryServerInterceptor(oncewardtest.New(t), ada,
		oncewardgrpc.Key((*healthv1.HealthCheckRequest).GetService))
	request, info := &healthv1.HealthCheckRequest{Service: "k"}, &grpc.UnaryServerInfo{FullMethod: "/health/Check"}
	response, err := guard(t.Context(), request, info, func(context.Context, any) (any, error) { return nil, nil })
	if response != nil || err != nil {
		t.Errorf("got %v, %v, want what the handler returned", response, err)
	}
}
