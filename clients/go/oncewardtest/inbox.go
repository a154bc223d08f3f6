package oncewardtest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/internal/shared"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Event is an event that Enqueue has accepted.
type Event struct {
	Namespace, Topic, Key, Stream string
	// Sequence is nil if the event has none.
	Sequence    *uint64
	ContentType string
	Body        []byte
}

// Enqueued returns the events that the client has enqueued, oldest first and without duplicates.
func Enqueued(client *onceward.Client) []Event {
	i := &memoryOf(client).inbox
	i.mu.Lock()
	defer i.mu.Unlock()
	events := slices.Clone(i.events)
	for index, event := range events {
		events[index].Body = bytes.Clone(event.Body)
	}
	return events
}

// inbox accepts events of any topic, and delivers nothing.
type inbox struct {
	oncewardv1.UnimplementedInboxServiceServer

	mu     sync.Mutex
	events []Event
}

func (i *inbox) Enqueue(_ context.Context, request *oncewardv1.EnqueueRequest) (*oncewardv1.EnqueueResponse, error) {
	if request.Topic == "" || request.Key == "" || len(request.Key) > shared.KeyMax {
		return nil, status.Error(codes.InvalidArgument, "an event needs a topic, and a key of 1 to 512 bytes")
	}
	if request.Sequence != nil && request.Stream == "" {
		return nil, status.Error(codes.InvalidArgument, "sequence needs a stream")
	}
	event := Event{
		Namespace: cmp.Or(request.Namespace, "default"), Topic: request.Topic, Key: request.Key, Stream: request.Stream,
		Sequence: request.Sequence, ContentType: cmp.Or(request.ContentType, "application/octet-stream"), Body: request.Body,
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	index := slices.IndexFunc(i.events, func(e Event) bool {
		return e.Namespace == event.Namespace && e.Topic == event.Topic && e.Stream == event.Stream && e.Key == event.Key
	})
	outcome := oncewardv1.EnqueueResponse_DUPLICATE
	if index < 0 {
		index, outcome = len(i.events), oncewardv1.EnqueueResponse_ACCEPTED
		i.events = append(i.events, event)
	} else if !bytes.Equal(i.events[index].Body, event.Body) {
		outcome = oncewardv1.EnqueueResponse_MISMATCH
	}
	return &oncewardv1.EnqueueResponse{Outcome: outcome, EventId: fmt.Sprintf("%032x", index+1)}, nil
}
