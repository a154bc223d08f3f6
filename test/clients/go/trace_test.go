package client_test

import (
	"context"
	"testing"

	"github.com/onceward/onceward/clients/go"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"google.golang.org/grpc/metadata"
)

func TestEachCallBelongsToItsOwnTrace(t *testing.T) {
	const (
		first  = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
		second = "00-1bf7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	)
	type trace struct{}
	client := dial(t, onceward.Traceparent(func(ctx context.Context) string {
		traceparent, _ := ctx.Value(trace{}).(string)
		return traceparent
	}))
	plain := dial(t)
	for want, once := range map[string]struct {
		client *onceward.Client
		ctx    context.Context
	}{
		first:  {client, context.WithValue(t.Context(), trace{}, first)},
		second: {plain, metadata.AppendToOutgoingContext(t.Context(), "traceparent", second)},
		"":     {client, t.Context()},
	} {
		key := keyOf(t) + want
		_, err := onceward.Once(once.ctx, once.client, "charge", key,
			func(context.Context, *onceward.Attempt) (int, error) { return 1, nil })
		if err != nil {
			t.Error(err)
		}
		found, err := oncewardv1.NewIdempotencyServiceClient(connect(t)).Get(t.Context(),
			&oncewardv1.GetRequest{Address: &oncewardv1.RecordAddress{Operation: "charge", Key: key}})
		if got := found.GetRecord().GetTraceparent(); err != nil || got != want {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
}

func TestACallWithinAnEffectHasATraceOfItsOwn(t *testing.T) {
	const (
		outer = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
		inner = "00-0af7651916cd43dd8448eb211c80319c-c7ad6b7169203331-01"
	)
	traceparent := outer
	client := dial(t, onceward.Traceparent(func(context.Context) string { return traceparent }))
	_, err := onceward.Once(t.Context(), client, "charge", keyOf(t),
		func(ctx context.Context, _ *onceward.Attempt) (int, error) {
			traceparent = inner
			return onceward.Once(ctx, client, "mail", keyOf(t),
				func(ctx context.Context, _ *onceward.Attempt) (int, error) {
					sent, _ := metadata.FromOutgoingContext(ctx)
					if got := sent.Get("traceparent"); len(got) != 1 || got[0] != inner {
						t.Errorf("the inner call is made with %v", got)
					}
					return 1, nil
				})
		})
	if err != nil {
		t.Error(err)
	}
}

func TestAnOpenTelemetrySpanReachesTheSidecar(t *testing.T) {
	client := dial(t, onceward.Propagator(propagation.TraceContext{}))
	ctx, span := sdktrace.NewTracerProvider().Tracer("shop").Start(t.Context(), "checkout")
	defer span.End()
	need(onceward.Once(ctx, client, "pay", keyOf(t), returning(1)))
	ids := span.SpanContext()
	equal(t, recordOf(t).GetTraceparent(), "00-"+ids.TraceID().String()+"-"+ids.SpanID().String()+"-01")
}
