package onceward

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// streamAge is when the next call opens another stream, since a proxy spreads streams over sidecars, not messages.
const streamAge = 30 * time.Second

var errStreamEnded = status.Error(codes.Unavailable, "the stream closed before the response arrived")

// pendingCall is a call without an answer.
type pendingCall struct {
	request *oncewardv1.SessionRequest
	// size is the length of the request, in bytes.
	size int
	// answer takes one answer and never blocks.
	answer chan callAnswer
	// done calls are answered, or their callers have gone. Guarded by the stream's mutex.
	done bool
}

type callAnswer struct {
	response *oncewardv1.SessionResponse
	err      error
}

// stream is one Session. It sends Begins and Completes together where several are waiting, everything else by itself.
type stream struct {
	end  context.CancelFunc
	wake chan struct{}

	mu        sync.Mutex
	begins    batchQueue
	completes batchQueue
	singles   []*pendingCall
	sent      map[uint64][]*pendingCall
	lastID    uint64
	// owed is how many callers wait for an answer.
	owed int
	// retired streams take no more calls, and end with their last answer.
	retired bool
}

// openStream opens a Session of its own life for that call and others: they have their own deadlines.
func openStream(ctx context.Context, client oncewardv1.IdempotencyServiceClient, first *pendingCall) *stream {
	ctx, cancel := context.WithCancel(ctx)
	s := &stream{end: cancel, wake: make(chan struct{}, 1), sent: map[uint64][]*pendingCall{}}
	s.add(first) // Before anything can end the stream, which would then not know whom to tell.
	aged := time.AfterFunc(streamAge, s.retire)
	go func() {
		defer aged.Stop()
		session, err := client.Session(ctx)
		if err != nil {
			s.fail(err)
			return
		}
		go s.write(ctx, session.Send)
		s.read(session.Recv)
	}()
	return s
}

// add queues a call; false where the stream takes no more.
func (s *stream) add(call *pendingCall) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.retired {
		return false
	}
	s.owed++
	switch {
	case call.request.GetBegin() != nil && call.request.GetBegin().WaitMs == 0:
		s.begins.waiting = append(s.begins.waiting, call)
	case call.request.GetComplete() != nil:
		s.completes.waiting = append(s.completes.waiting, call)
	default:
		s.singles = append(s.singles, call)
	}
	s.wakeWriter()
	return true
}

// abandon forgets a call that was not answered in time. The stream may be dead while its connection lives, so the next
// call takes another one.
func (s *stream) abandon(call *pendingCall) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settle(call)
	s.retired = true
	s.endIfIdle()
}

// retire lets the stream end as soon as everything on it is answered.
func (s *stream) retire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.retired = true
	s.endIfIdle()
}

// settle is false for a call that was settled before.
func (s *stream) settle(call *pendingCall) bool {
	if call.done {
		return false
	}
	call.done = true
	s.owed--
	return true
}

func (s *stream) endIfIdle() {
	if s.retired && s.owed == 0 {
		s.end()
	}
}

func (s *stream) wakeWriter() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *stream) write(ctx context.Context, send func(*oncewardv1.SessionRequest) error) {
	for {
		select {
		case <-s.wake:
		case <-ctx.Done():
			return
		}
		for message := s.next(); message != nil; message = s.next() {
			if send(message) != nil {
				return // The reader learns why, and tells everybody.
			}
		}
	}
}

// next takes what may leave now; nil where nothing may.
func (s *stream) next() *oncewardv1.SessionRequest {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.singles) > 0 {
		call := s.singles[0]
		s.singles = s.singles[1:]
		if !call.done {
			return s.pack([]*pendingCall{call})
		}
	}
	if calls := s.completes.take(); len(calls) > 0 {
		return s.pack(calls)
	}
	if calls := s.begins.take(); len(calls) > 0 {
		return s.pack(calls)
	}
	return nil
}

// pack makes one message of the calls, and remembers who waits for its answer.
func (s *stream) pack(calls []*pendingCall) *oncewardv1.SessionRequest {
	s.lastID++
	s.sent[s.lastID] = calls
	return messageOf(calls, s.lastID)
}

func (s *stream) read(receive func() (*oncewardv1.SessionResponse, error)) {
	for {
		response, err := receive()
		if err != nil {
			s.fail(err)
			return
		}
		s.deliver(response)
	}
}

// deliver hands an answer to those who wait for it.
func (s *stream) deliver(response *oncewardv1.SessionResponse) {
	s.mu.Lock()
	defer s.mu.Unlock()
	calls := s.sent[response.CorrelationId]
	if len(calls) == 0 {
		return
	}
	delete(s.sent, response.CorrelationId)
	switch request := calls[0].request; {
	case request.GetComplete() != nil:
		s.completes.underWay--
	case request.GetBegin() != nil && request.GetBegin().WaitMs == 0:
		s.begins.underWay--
	}
	for index, answer := range answersOf(response, len(calls)) {
		if s.settle(calls[index]) {
			calls[index].answer <- answer
		}
	}
	s.endIfIdle()
	s.wakeWriter()
}

// fail tells every caller that the stream has ended: what became of the calls is not known.
func (s *stream) fail(err error) {
	if errors.Is(err, io.EOF) || status.Code(err) == codes.Canceled {
		err = errStreamEnded
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.retired = true
	s.end()
	calls := append(s.singles, append(s.begins.waiting, s.completes.waiting...)...)
	for _, sent := range s.sent {
		calls = append(calls, sent...)
	}
	s.singles, s.begins.waiting, s.completes.waiting, s.sent = nil, nil, nil, nil
	for _, call := range calls {
		if s.settle(call) {
			call.answer <- callAnswer{err: err}
		}
	}
}
