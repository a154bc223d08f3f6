package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log"
	"sync"
	"time"

	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

const deadline = 30 * time.Second

// session is one stream for all callers: a message a call, and a map from its correlation id to whoever waits.
type session struct {
	stream oncewardv1.IdempotencyService_SessionClient

	mu      sync.Mutex // Also guards Send.
	lastID  uint64
	waiting map[uint64]chan *oncewardv1.SessionResponse
}

// openStub makes pairs with the generated stub and no more than that needs.
func openStub(address string) (pair, error) {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	stream, err := oncewardv1.NewIdempotencyServiceClient(conn).Session(context.Background())
	if err != nil {
		return nil, err
	}
	s := &session{stream: stream, waiting: map[uint64]chan *oncewardv1.SessionResponse{}}
	go s.receive()
	return s.pair, nil
}

func (s *session) pair(ctx context.Context, key string) error {
	address := &oncewardv1.RecordAddress{Operation: "charge", Key: key}
	begun, err := s.call(ctx, &oncewardv1.SessionRequest{Call: &oncewardv1.SessionRequest_Begin{
		Begin: &oncewardv1.BeginRequest{
			Address: address, AttemptId: rand.Text(), LapsePolicy: oncewardv1.BeginRequest_HOLD,
		},
	}})
	if err != nil {
		return err
	}
	if outcome := begun.GetBegin().GetOutcome(); outcome != oncewardv1.BeginResponse_STARTED {
		return fmt.Errorf("unexpected Begin outcome %v: %v", outcome, begun.GetError())
	}
	result, err := charge(key)
	if err != nil {
		return err
	}
	body, err := json.Marshal(result)
	if err != nil {
		return err
	}
	completed, err := s.call(ctx, &oncewardv1.SessionRequest{Call: &oncewardv1.SessionRequest_Complete{
		Complete: &oncewardv1.CompleteRequest{
			Address: address, FencingToken: begun.GetBegin().GetAttempt().GetFencingToken(),
			Kind:   oncewardv1.CompleteRequest_SUCCEEDED,
			Result: &oncewardv1.Result{Body: body, ContentType: "application/json"},
		},
	}})
	if err != nil {
		return err
	}
	if outcome := completed.GetComplete().GetOutcome(); outcome != oncewardv1.CompleteResponse_STORED {
		return fmt.Errorf("unexpected Complete outcome %v: %v", outcome, completed.GetError())
	}
	return nil
}

func (s *session) call(
	ctx context.Context, request *oncewardv1.SessionRequest,
) (*oncewardv1.SessionResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	answer := make(chan *oncewardv1.SessionResponse, 1)
	s.mu.Lock()
	s.lastID++
	request.CorrelationId = s.lastID
	s.waiting[request.CorrelationId] = answer
	err := s.stream.Send(request)
	s.mu.Unlock()
	if err != nil {
		return nil, err
	}
	select {
	case response := <-answer:
		return response, nil
	case <-ctx.Done():
		s.mu.Lock()
		delete(s.waiting, request.CorrelationId)
		s.mu.Unlock()
		return nil, ctx.Err()
	}
}

func (s *session) receive() {
	for {
		response, err := s.stream.Recv()
		if err != nil {
			log.Fatal(err)
		}
		s.mu.Lock()
		answer := s.waiting[response.CorrelationId]
		delete(s.waiting, response.CorrelationId)
		s.mu.Unlock()
		if answer != nil {
			answer <- response
		}
	}
}
