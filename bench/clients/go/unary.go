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
		at := addressOf(key)
		begun, err := begin(ctx, stub, at)
		if err != nil {
			return err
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

// openBegins sends only the Begin of each pair, so its keys stay unresolved.
func openBegins(address string) (pair, error) {
	conn, err := dialUnary(address)
	if err != nil {
		return nil, err
	}
	stub := oncewardv1.NewIdempotencyServiceClient(conn)
	return func(ctx context.Context, key string) error {
		_, err := begin(ctx, stub, addressOf(key))
		return err
	}, nil
}

func addressOf(key string) *oncewardv1.RecordAddress {
	return &oncewardv1.RecordAddress{Operation: "charge", Key: key}
}

func begin(
	ctx context.Context, stub oncewardv1.IdempotencyServiceClient, at *oncewardv1.RecordAddress,
) (*oncewardv1.BeginResponse, error) {
	begun, err := call(ctx, stub.Begin, &oncewardv1.BeginRequest{
		Address: at, AttemptId: rand.Text(), LapsePolicy: oncewardv1.BeginRequest_HOLD,
	})
	if status.Code(err) == codes.ResourceExhausted {
		return nil, errRejected
	}
	if begun.GetOutcome() != oncewardv1.BeginResponse_STARTED {
		return nil, fmt.Errorf("unexpected outcome %v: %w", begun.GetOutcome(), err)
	}
	return begun, nil
}

func call[Request, Response any](
	ctx context.Context, method func(context.Context, Request, ...grpc.CallOption) (Response, error), request Request,
) (Response, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return method(ctx, request)
}
