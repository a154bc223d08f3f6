package client_test

import (
	"testing"

	"github.com/onceward/onceward/clients/go"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestSequencesMoveTheStreamsOfOrderedCalls(t *testing.T) {
	client, ctx, stream := dial(t, onceward.Namespace("shop")), t.Context(), keyOf(t)
	sequences := client.Sequences()
	advance := &oncewardv1.AdvanceRequest{Stream: stream, Mode: oncewardv1.Ordering_STRICT_NEXT, Sequence: 1}
	equal(t, need(sequences.Advance(ctx, advance)).Outcome, oncewardv1.AdvanceResponse_ADVANCED)
	equal(t, need(sequences.Advance(ctx, advance)).Outcome, oncewardv1.AdvanceResponse_DUPLICATE)
	skip := &oncewardv1.SkipRequest{Stream: stream, ExpectedLast: new(uint64(1)), To: 4, Reason: "never sent"}
	equal(t, need(sequences.Skip(ctx, skip)).Outcome, oncewardv1.SkipResponse_SKIPPED)
	need(call(t, client, returning(1), onceward.InOrder(stream, 5)))
	reset := &oncewardv1.ResetRequest{Stream: stream, ExpectedLast: new(uint64(5)), To: 2, Reason: "restored"}
	equal(t, need(sequences.Reset(ctx, reset)).Outcome, oncewardv1.ResetResponse_RESET)
	equal(t, need(sequences.Get(ctx, stream)).GetLast(), 2)
	equal(t, need(client.Sequences(onceward.Namespace("other")).Get(ctx, stream)).Found, false)
	_, err := sequences.Get(ctx, "")
	equal(t, status.Code(err), codes.InvalidArgument)
	expect(t, err.Error(), "stream")
}
