// Package oncewardtest provides a client for tests that needs no sidecar.
package oncewardtest

import (
	"context"
	"net"
	"testing"

	"github.com/onceward/onceward/clients/go"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"
)

// New returns a client with its own in-memory records, which behave like a sidecar's. Ordering, sequences and resource
// leases need a real sidecar. The client is closed when the test ends.
func New(t testing.TB, defaults ...onceward.Option) *onceward.Client {
	t.Helper()
	listener := bufconn.Listen(1 << 20)
	server := grpc.NewServer()
	records := newMemory()
	oncewardv1.RegisterIdempotencyServiceServer(server, records)
	oncewardv1.RegisterInboxServiceServer(server, &records.inbox)
	go func() { _ = server.Serve(listener) }()
	dial := func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }
	conn, err := grpc.NewClient("passthrough:memory",
		grpc.WithContextDialer(dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	client := onceward.New(conn, defaults...)
	memories.Store(client, records)
	t.Cleanup(func() {
		memories.Delete(client)
		_ = client.Close()
		_ = conn.Close()
		server.Stop()
	})
	return client
}
