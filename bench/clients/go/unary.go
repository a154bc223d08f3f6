package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"time"

	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// timeout is that of the clients.
const timeout = 5 * time.Second

// openUnary makes pairs with unary calls of the generated stub. It retries nothing.
func openUnary(address string) (pair, error) {
	conn, err := dialUnary(address)
	if err != nil {
		return nil, err
	}
	stub := oncewardv1.NewIdempotencyServiceClient(conn)
	return func(ctx context.Context, key string) error {
		at := &oncewardv1.RecordAddress{Operation: "charge", Key: key}
		begun, err := call(ctx, stub.Begin, &oncewardv1.BeginRequest{
			Address: at, AttemptId: rand.Text(), LapsePolicy: oncewardv1.BeginRequest_HOLD,
		})
		if status.Code(err) == codes.ResourceExhausted {
			return errRejected
		}
		if begun.GetOutcome() != oncewardv1.BeginResponse_STARTED {
			return fmt.Errorf("unexpected outcome %v: %w", begun.GetOutcome(), err)
		}
		token := begun.Attempt.FencingToken
		renewal := time.Duration(begun.Attempt.LeaseMs) * time.Millisecond / 3
		for until := time.Now().Add(slowEffect); isSlow(key) && time.Now().Before(until); {
			next := time.After(renewal)
			_, _ = call(ctx, stub.Renew, &oncewardv1.RenewRequest{Address: at, FencingToken: token})
			<-next
		}
		body, err := json.Marshal(receiptOf(key))
		if err != nil {
			return err
		}
		_, err = call(ctx, stub.Complete, &oncewardv1.CompleteRequest{
			Address: at, FencingToken: token, Kind: oncewardv1.CompleteRequest_SUCCEEDED,
			Result: &oncewardv1.Result{Body: body, ContentType: "application/json"},
		})
		return err
	}, nil
}

func call[Request, Response any](
	ctx context.Context, method func(context.Context, Request, ...grpc.CallOption) (Response, error), request Request,
) (Response, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return method(ctx, request)
}
