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
	"github.com/onceward/onceward/clients/go/internal/shared"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
)

const (
	// defaultWait is how long a duplicate waits for another caller's attempt.
	defaultWait = 10 * time.Second
	// The sidecar's limits, in bytes.
	namespaceMax = 63
	keyMax       = shared.KeyMax
	operationMax = 128
	streamMax    = 256
)

// An Option configures one call. Passed to [New] or [Dial], it is the default for every call of the client.
type Option func(*settings)

type settings struct {
	begin     *oncewardv1.BeginRequest
	wait      time.Duration
	tombstone time.Duration
	retryFor  time.Duration
	// retryComplete is called when a Complete has failed. To retry the call, it pauses and then returns true.
	retryComplete func() bool
	detached      bool
	ask           func(context.Context, *Attempt) (Result, bool, error)
	traceparent   func(context.Context) string
	contentType   string
	// hasRetention and hasRetryWindow are set by their options, even with 0.
	hasRetention, hasRetryWindow bool
	// inheritsRepeatable is set if the call is repeatable only through the client's default.
	inheritsRepeatable bool
	// steps is set for a step of a workflow.
	steps *callGroup
	// dial has the options that only Dial accepts.
	dial access.Config
	// faults has an error for each invalid argument.
	faults []error
	// fingerprints has the request's fingerprint, and a second one if earlier releases computed it differently.
	fingerprints [][]byte
}

// Namespace sets the team, service or tenant that the keys belong to. The default is "default".
func Namespace(name string) Option {
	return func(s *settings) { s.begin.Address.Namespace = name }
}

// Repeatable allows the effect to run again after a crash. Use it only if an effect row or the target prevents a
// duplicate. Retries are accepted for 23 hours, unless you set [RetryWindow]. By default, a crash blocks the key until
// an operator or [Ask] resolves it. A call inside another effect does not inherit the client's Repeatable.
func Repeatable() Option {
	return func(s *settings) {
		s.begin.LapsePolicy, s.inheritsRepeatable = oncewardv1.BeginRequest_TAKE_OVER, false
	}
}

// NotRepeatable overrides a client's or workflow's [Repeatable] for one call, such as a call to a provider that
// accepts no idempotency key.
func NotRepeatable() Option {
	return func(s *settings) { s.begin.LapsePolicy, s.inheritsRepeatable = oncewardv1.BeginRequest_HOLD, false }
}

// Fingerprint identifies the request, so that reusing the key for a different request is rejected as [Mismatch]. By
// default, requests are not compared.
//
// Bytes and strings are used unchanged. Any other value is encoded with encoding/json and its fields are sorted, so it
// has the same fingerprint in every language. Omit fields that change between retries, such as a timestamp. Fractional
// numbers are rejected, because languages format them differently: pass an amount in cents or as a string.
//
// A struct with only unexported fields is compared by those fields, in a form that is specific to Go.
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

// Wait sets how long a duplicate waits while another caller's attempt is running. The default is 10 s, or 0 (no wait)
// in [Handle]. The wait also ends with the context.
func Wait(duration time.Duration) Option {
	return func(s *settings) { s.wait = duration }
}

// LeaseTime sets how long an attempt stays valid without a renewal. The default is the namespace's lease, normally
// 30 s. The lease is renewed while the effect runs, so it can be shorter than the effect. It must be longer than the
// longest pause of the process, during which no renewal is sent.
func LeaseTime(duration time.Duration) Option {
	return func(s *settings) { s.begin.LeaseMs = s.milliseconds("LeaseTime", duration) }
}

// Retention sets how long the result is replayed. The default is 90 days for a workflow step or an inner call, and
// otherwise the namespace's retention, normally 24 h.
func Retention(duration time.Duration) Option {
	return func(s *settings) {
		s.begin.RetentionMs, s.hasRetention = s.millisecondsOrZero("Retention", duration), true
	}
}

// Tombstone sets how long a second run is prevented, up to a year. The default is the namespace's value, normally 7
// days. Make it longer than the longest delay of a redelivery.
func Tombstone(duration time.Duration) Option {
	return func(s *settings) {
		s.milliseconds("Tombstone", duration)
		s.tombstone = duration
	}
}

// MaxAttempts limits the number of attempts. After the last one, calls fail with [Unresolved] until an operator
// resolves the record. The default is 0, which is unlimited.
func MaxAttempts(count uint32) Option {
	return func(s *settings) { s.begin.MaxAttempts = count }
}

// RetryWindow limits how long after the first attempt a retry may start. A later retry dead-letters the record, and
// fails with [Unresolved]. Set it below the time for which the target remembers a key. The default is 23 hours
// with [Repeatable], and otherwise 89 days. 0 selects 89 days: pass it if an effect row prevents every duplicate.
func RetryWindow(duration time.Duration) Option {
	return func(s *settings) {
		s.begin.RetryWindowMs, s.hasRetryWindow = s.millisecondsOrZero("RetryWindow", duration), true
	}
}

// Detached keeps the effect running when the caller's context ends. The effect's context then ends only if the attempt
// is lost. Use it so that a client that disconnects cannot interrupt a payment.
//
// The caller's deadline no longer applies, so set a timeout on each call that the effect makes. While the effect hangs,
// the key stays in progress.
func Detached() Option {
	return func(s *settings) { s.detached = true }
}

// InOrder sets the effect's sequence number in a stream. Number 1 runs first, and each later number runs only after the
// previous one. Give each consumer its own streams, such as "ship/order-17".
func InOrder(stream string, place uint64) Option {
	return Ordered(stream, &oncewardv1.Ordering{Sequence: place, Mode: oncewardv1.Ordering_STRICT_NEXT})
}

// NewerOnly runs the effect only if its version is higher than every version committed in the stream. Any other version
// is [Stale] and dropped, so use it only for events that carry a complete state.
func NewerOnly(stream string, version uint64) Option {
	return Ordered(stream, &oncewardv1.Ordering{Sequence: version, Mode: oncewardv1.Ordering_MONOTONIC})
}

// Ordered sets any ordering that the sidecar supports, for cases that [InOrder] and [NewerOnly] do not cover. In EXACT
// mode, read the version from the stream with [Client.Sequences], never from the target.
func Ordered(stream string, ordering *oncewardv1.Ordering) Option {
	return func(s *settings) {
		s.begin.Address.Stream = stream
		s.begin.Ordering = ordering
	}
}

// Traceparent sets the function that returns the W3C trace context of a call, or "" if there is none. It is called once
// per call. By default, the trace context comes from the context's outgoing gRPC metadata. Calls of a sampled trace do
// not use the shared stream, so they cost more.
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

func (s *settings) millisecondsOrZero(name string, duration time.Duration) uint64 {
	if duration == 0 {
		return 0
	}
	return s.milliseconds(name, duration)
}

// owner is the host name, which is sent with each Begin so that operators can see where an attempt runs.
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
	s.inheritsRepeatable = s.begin.LapsePolicy == oncewardv1.BeginRequest_TAKE_OVER
	if c.calls.credentials != nil {
		// Dial options are an error anywhere but in Dial. Dial has already applied those in the client's defaults, so
		// clear them, and report only a dial option that is passed to this call.
		s.dial = access.Config{}
	}
	for _, option := range options {
		option(s)
	}
	return s
}

// settingsOf returns the settings of a call, and an error that lists every invalid argument.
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

// traced returns the context for calls to the sidecar, with the trace context in its metadata.
func (s *settings) traced(ctx context.Context) context.Context {
	if s.traceparent == nil {
		return ctx
	}
	traceparent := strings.TrimSpace(s.traceparent(ctx))
	// The traceparent may come from a message's header, and gRPC fails a call whose metadata is not printable ASCII.
	if traceparent == "" || strings.ContainsFunc(traceparent, func(r rune) bool { return r < ' ' || r > '~' }) {
		return ctx
	}
	outgoing, _ := metadata.FromOutgoingContext(ctx)
	outgoing = metadata.Join(outgoing)
	outgoing.Set("traceparent", traceparent) // Replaces the value of an enclosing effect.
	return metadata.NewOutgoingContext(ctx, outgoing)
}

// waiting returns a copy of the Begin request with a wait.
func (s *settings) waiting(duration time.Duration) *oncewardv1.BeginRequest {
	begin := proto.Clone(s.begin).(*oncewardv1.BeginRequest)
	begin.WaitMs = uint64(max(duration.Milliseconds(), 1))
	return begin
}
