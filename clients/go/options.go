package onceward

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/onceward/onceward/clients/go/internal/access"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
)

const (
	// defaultWait is how long a duplicate waits for the attempt of another caller.
	defaultWait = 10 * time.Second
	// Limits of the contract, in bytes.
	namespaceMax = 63
	keyMax       = 512
	operationMax = 128
	streamMax    = 256
)

// An Option changes what one call asks for, or every call of a client where New or Dial is given it.
type Option func(*settings)

type settings struct {
	begin     *oncewardv1.BeginRequest
	wait      time.Duration
	tombstone time.Duration
	retryFor  time.Duration
	// retryComplete is called when a Complete has failed. It pauses and returns true to have the call sent again.
	retryComplete func() bool
	detached      bool
	ask           func(context.Context, *Attempt) (Result, bool, error)
	traceparent   func(context.Context) string
	contentType   string
	dial          access.Config
	faults        []error
	// fingerprints has the request's fingerprint, and a second one if earlier releases computed it differently.
	fingerprints [][]byte
}

// Namespace names the team, service or tenant that the keys belong to, instead of "default".
func Namespace(name string) Option {
	return func(s *settings) { s.begin.Address.Namespace = name }
}

// Repeatable says that the effect may run again after a crash, since [Attempt.FirstTime], [Attempt.DownstreamKey] or
// the target itself keeps it from happening twice. Without it a crash holds the key until an operator has looked.
func Repeatable() Option {
	return func(s *settings) { s.begin.LapsePolicy = oncewardv1.BeginRequest_TAKE_OVER }
}

// Fingerprint says what the effect is asked to do, so that the same key with another request is refused as [Mismatch].
//
// Bytes and text count as they are. Any other value is taken as encoding/json writes it, with its members in order, and
// has the same fingerprint in every language. Leave out what differs between two tries, such as the time of sending.
// Fractions are refused, since languages write them differently: pass an amount in cents, or as text.
//
// A struct with only unexported fields counts by those fields, in a form that is specific to Go.
func Fingerprint(value any) Option {
	return func(s *settings) {
		payloads, err := fingerprintPayloads(value)
		s.faults = append(s.faults, err)
		s.begin.Fingerprint, s.fingerprints = fingerprintOf(payloads.Current), [][]byte{payloads.Current}
		if payloads.Previous != nil {
			s.fingerprints = append(s.fingerprints, payloads.Previous)
		}
	}
}

func fingerprintOf(payload []byte) *oncewardv1.Fingerprint {
	return &oncewardv1.Fingerprint{Source: &oncewardv1.Fingerprint_Payload{Payload: payload}}
}

// Wait is how long a duplicate waits while the attempt of another caller runs: 10 s unless said otherwise, 0 for not at
// all. It ends with the context, too.
func Wait(duration time.Duration) Option {
	return func(s *settings) { s.wait = duration }
}

// LeaseTime is how long an attempt lives without a sign of its process, 30 s unless said otherwise. It is renewed for
// as long as the effect runs, so make it longer than the longest pause of the process, not than the effect.
func LeaseTime(duration time.Duration) Option {
	return func(s *settings) { s.begin.LeaseMs = s.milliseconds("LeaseTime", duration) }
}

// Retention is how long the result is replayed, 24 h unless said otherwise.
func Retention(duration time.Duration) Option {
	return func(s *settings) { s.begin.RetentionMs = s.milliseconds("Retention", duration) }
}

// Tombstone is how long a second run is prevented, 7 days unless said otherwise, up to a year. Make it longer than any
// queue may take to deliver again.
func Tombstone(duration time.Duration) Option {
	return func(s *settings) {
		s.milliseconds("Tombstone", duration)
		s.tombstone = duration
	}
}

// MaxAttempts is how many attempts there may be before an operator has to look: [Unresolved].
func MaxAttempts(count uint32) Option {
	return func(s *settings) { s.begin.MaxAttempts = count }
}

// Detached lets the effect go on when its caller leaves: its context ends only when the attempt is lost. Use it where
// somebody who hangs up must not stop a payment half-way. The caller's deadline does not hold either, so give whatever
// the effect calls a time-out of its own: while it hangs, the key stays in progress.
func Detached() Option {
	return func(s *settings) { s.detached = true }
}

// InOrder gives the effect its place in a stream: place 1 runs first, and each one after the one before it.
func InOrder(stream string, place uint64) Option {
	return Ordered(stream, &oncewardv1.Ordering{Sequence: place, Mode: oncewardv1.Ordering_STRICT_NEXT})
}

// NewerOnly runs the effect only if its version is above all that have run in the stream. An older one is [Stale].
func NewerOnly(stream string, version uint64) Option {
	return Ordered(stream, &oncewardv1.Ordering{Sequence: version, Mode: oncewardv1.Ordering_MONOTONIC})
}

// Ordered is for every other way in which the contract orders a stream.
func Ordered(stream string, ordering *oncewardv1.Ordering) Option {
	return func(s *settings) {
		s.begin.Address.Stream = stream
		s.begin.Ordering = ordering
	}
}

// Traceparent hands on the W3C trace context of a call: get is asked for it once a call, and returns "" where there is
// none. Without it the metadata of the context is looked at. A call of a sampled trace is made by itself, which costs
// more than one that shares a stream.
func Traceparent(get func(context.Context) string) Option {
	return func(s *settings) { s.traceparent = get }
}

func (s *settings) milliseconds(name string, duration time.Duration) uint64 {
	if duration < time.Millisecond {
		s.faults = append(s.faults, fmt.Errorf("onceward: %s must be at least 1ms, got %v", name, duration))
		return 0
	}
	return uint64(duration.Milliseconds())
}

// owner tells people which process holds an attempt.
var owner, _ = os.Hostname()

// apply combines the defaults, the options of the client and the options of a call.
func (c *Client) apply(operation, key string, options []Option) *settings {
	s := &settings{
		wait: defaultWait,
		begin: &oncewardv1.BeginRequest{
			Address:     &oncewardv1.RecordAddress{Operation: operation, Key: key},
			AttemptId:   newAttemptID(),
			Owner:       owner,
			LapsePolicy: oncewardv1.BeginRequest_HOLD,
		},
	}
	for _, option := range c.defaults {
		option(s)
	}
	if c.calls.credentials != nil {
		s.dial = access.Config{} // Dial has used them.
	}
	for _, option := range options {
		option(s)
	}
	return s
}

// settingsOf returns what a call asks for, or everything that is wrong with it.
func (c *Client) settingsOf(operation, key string, options []Option) (*settings, error) {
	s := c.apply(operation, key, options)
	if s.dial != (access.Config{}) {
		s.faults = append(s.faults, errDialOption)
	}
	if key == "" {
		s.faults = append(s.faults, errors.New("onceward: the key is empty: pass the ID of the request or message"))
	}
	s.check("namespace", s.begin.Address.Namespace, namespaceMax)
	s.check("key", key, keyMax)
	s.check("operation", operation, operationMax)
	s.check("stream", s.begin.Address.Stream, streamMax)
	return s, errors.Join(s.faults...)
}

func (s *settings) check(name, text string, maximum int) {
	if len(text) > maximum {
		s.faults = append(s.faults, fmt.Errorf("onceward: the %s is %d bytes long, the limit is %d: use a hash of it",
			name, len(text), maximum))
	}
	if !utf8.ValidString(text) {
		s.faults = append(s.faults, fmt.Errorf("onceward: the %s is not UTF-8: use its hex or base64 form", name))
	}
}

// traced returns the context that the calls are made with.
func (s *settings) traced(ctx context.Context) context.Context {
	if s.traceparent == nil {
		return ctx
	}
	traceparent := strings.TrimSpace(s.traceparent(ctx))
	// It may come from a message's header, and gRPC fails a call whose metadata is not printable ASCII.
	if traceparent == "" || strings.ContainsFunc(traceparent, func(r rune) bool { return r < ' ' || r > '~' }) {
		return ctx
	}
	outgoing, _ := metadata.FromOutgoingContext(ctx)
	outgoing = metadata.Join(outgoing)
	outgoing.Set("traceparent", traceparent) // In place of that of an effect around this one.
	return metadata.NewOutgoingContext(ctx, outgoing)
}

// waiting returns the same Begin for a call that waits.
func (s *settings) waiting(duration time.Duration) *oncewardv1.BeginRequest {
	begin := proto.Clone(s.begin).(*oncewardv1.BeginRequest)
	begin.WaitMs = uint64(max(duration.Milliseconds(), 1))
	return begin
}
