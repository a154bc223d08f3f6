package onceward

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/onceward/onceward/clients/go/internal/codec"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/protobuf/proto"
)

// messageMax is the sidecar's limit for one gRPC message, in bytes.
const messageMax = 4 << 20

// Enqueued is an event that the sidecar has stored.
type Enqueued struct {
	// EventID identifies the event in `onceward inbox` and in the webhook-id header.
	EventID string
	// Duplicate is set if the event was already stored, possibly by an earlier try of the same call.
	Duplicate bool
}

// ContentType sets the Content-Type of an event in [Client.Enqueue]. The default is text/plain for a string, none for a
// []byte or nil, and application/json for any other body.
func ContentType(mediaType string) Option { return func(s *settings) { s.contentType = mediaType } }

// InStream puts an event of [Client.Enqueue] into a stream without a sequence number, for a topic that delivers in
// arrival order. For other topics, use [InOrder] or [NewerOnly].
func InStream(stream string) Option { return Ordered(stream, nil) }

// Enqueue stores an event, which the sidecar then delivers to every target of the topic at least once. A []byte or
// string body is sent as it is, nil as an empty body, and any other value as JSON. It is safe to repeat with the same
// key and body. [Namespace], [ContentType], [InStream], [InOrder], [NewerOnly] and the tracing options apply.
//
// The error is a [*NotRun]: [Mismatch] if the key has a different body, [InboxFull], [Refused] or [Denied]. After
// [NoAnswer] the event may or may not be stored, so repeat the call.
func (c *Client) Enqueue(ctx context.Context, topic, key string, body any, options ...Option) (Enqueued, error) {
	s, err := c.settingsOf("", key, options)
	request, invalid := enqueueRequest(s, topic, body)
	if err = errors.Join(err, invalid); err != nil {
		return Enqueued{}, notEnqueued(&NotRun{Outcome: Refused, Err: err})
	}
	response, err := unary(s.traced(ctx), c.inbox.Enqueue, request)
	if err != nil {
		outcome, cause := failureOf(err)
		return Enqueued{}, notEnqueued(&NotRun{Outcome: outcome, RetryAfter: retryDelay(err), Err: cause})
	}
	switch outcome := response.Outcome; outcome {
	case oncewardv1.EnqueueResponse_ACCEPTED, oncewardv1.EnqueueResponse_DUPLICATE:
		return Enqueued{EventID: response.EventId, Duplicate: outcome == oncewardv1.EnqueueResponse_DUPLICATE}, nil
	case oncewardv1.EnqueueResponse_MISMATCH:
		return Enqueued{}, notEnqueued(&NotRun{Outcome: Mismatch})
	default:
		return Enqueued{}, notEnqueued(&NotRun{Outcome: Unknown})
	}
}

func notEnqueued(cause *NotRun) error {
	return &explained{"onceward: Enqueue failed: " + cause.reason(), cause}
}

func enqueueRequest(s *settings, topic string, body any) (*oncewardv1.EnqueueRequest, error) {
	content, contentType, err := encodeBody(body)
	address := s.begin.Address
	request := &oncewardv1.EnqueueRequest{
		Namespace: address.Namespace, Topic: plain(topic), Key: address.Key, Stream: address.Stream,
		Body: content, ContentType: plain(cmp.Or(s.contentType, contentType)),
	}
	if ordering := s.begin.Ordering; ordering != nil {
		request.Sequence = &ordering.Sequence
	}
	if size := proto.Size(request); size > messageMax {
		return nil, fmt.Errorf("the event is %d bytes, the limit is %d: store its content elsewhere and send a reference",
			size, messageMax)
	}
	return request, err
}

func encodeBody(body any) (content []byte, contentType string, err error) {
	switch body := body.(type) {
	case nil:
		return nil, "", nil
	case []byte:
		return body, "", nil
	case string:
		return []byte(body), "text/plain; charset=utf-8", nil
	}
	if content, err = codec.Marshal(body); err != nil {
		return nil, "", fmt.Errorf("cannot encode the body as JSON: %w", err)
	}
	if codec.Hidden(body) != "" {
		return nil, "", fmt.Errorf("the body of type %T contains a struct with only unexported fields, which JSON would "+
			"drop: export them, or implement MarshalJSON", body)
	}
	return content, "application/json", nil
}
