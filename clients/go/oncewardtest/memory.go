package oncewardtest

import (
	"cmp"
	"context"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/onceward/onceward/clients/go/internal/shared"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// The sidecar's defaults.
const (
	leaseDefault       = 30 * time.Second
	resultDefault      = 24 * time.Hour
	tombstoneDefault   = 7 * 24 * time.Hour
	innerResultDefault = 90 * 24 * time.Hour
	retryableDefault   = 30 * 24 * time.Hour
	retryWindowDefault = 89 * 24 * time.Hour
)

// causePrefix starts the name of a checkpoint that explains a failure to operators instead of saving progress. As in
// the sidecar, a checkpoint with this prefix never replaces one that the effect saved.
const causePrefix = "onceward:cause "

// memory implements the sidecar's idempotency calls in memory. It processes one call at a time.
type memory struct {
	oncewardv1.UnimplementedIdempotencyServiceServer

	mu      sync.Mutex
	records map[string]*record
	token   uint64
	// crashedToken is the last token issued before the latest simulated crash. Complete rejects all tokens up to it.
	crashedToken uint64
	planned      []*Crash
	advanced     time.Duration
	inbox        inbox
	// changed is closed, and replaced, whenever an attempt ends.
	changed chan struct{}
}

type record struct {
	state       oncewardv1.Record_State
	attempt     *oncewardv1.Attempt
	policy      oncewardv1.BeginRequest_LapsePolicy
	fingerprint *oncewardv1.Fingerprint
	result      *oncewardv1.Result
	lastError   string
	lease       time.Duration
	// until is when the lease lapses, or the backoff ends.
	until time.Time
	// retainedFrom is when the lease or backoff ends, measured on memory.advanced, a clock that only AdvanceTime moves.
	// Retention counts from that point, so a record expires only through AdvanceTime, never through real time.
	retainedFrom, retention, expiresAfter time.Duration
	// crash is the crash to simulate at this attempt's Complete.
	crash *Crash
	// deadLetteredAt is zero unless the record is dead-lettered.
	createdAt, deadLetteredAt time.Time
}

func newMemory() *memory {
	return &memory{records: map[string]*record{}, changed: make(chan struct{})}
}

func milliseconds(count uint64) time.Duration { return time.Duration(count) * time.Millisecond }

func (m *memory) now() time.Time { return time.Now().Add(m.advanced) }

func (m *memory) endIn(found *record, left time.Duration) {
	found.until, found.retainedFrom = m.now().Add(left), m.advanced+left
}

// extend extends the lease, but never shortens it. It returns the remaining lease, in milliseconds.
func (m *memory) extend(found *record, leaseMs uint64) uint64 {
	left := max(found.until.Sub(m.now()), cmp.Or(milliseconds(leaseMs), found.lease))
	m.endIn(found, left)
	return uint64(left.Milliseconds())
}

func keyOf(address *oncewardv1.RecordAddress) string {
	address = proto.CloneOf(address)
	address.Namespace = cmp.Or(address.Namespace, "default")
	key, _ := proto.MarshalOptions{Deterministic: true}.Marshal(address)
	return string(key)
}

// Begin waits for up to WaitMs while another attempt is running.
func (m *memory) Begin(ctx context.Context, request *oncewardv1.BeginRequest) (*oncewardv1.BeginResponse, error) {
	if request.Ordering != nil {
		return nil, status.Error(codes.InvalidArgument, "oncewardtest does not support ordering: use a real sidecar")
	}
	wait := time.After(time.Duration(request.WaitMs) * time.Millisecond)
	for {
		m.mu.Lock()
		response, changed := m.decide(request), m.changed
		m.mu.Unlock()
		response.SidecarVersion = shared.ClientVersion
		if response.Outcome != oncewardv1.BeginResponse_IN_PROGRESS || request.WaitMs == 0 {
			return response, nil
		}
		select {
		case <-changed:
		case <-time.After(time.Duration(response.RetryAfterMs) * time.Millisecond):
		case <-wait:
			return response, nil
		case <-ctx.Done():
			return nil, status.FromContextError(ctx.Err()).Err()
		}
	}
}

func (m *memory) decide(request *oncewardv1.BeginRequest) *oncewardv1.BeginResponse {
	found := m.records[keyOf(request.Address)]
	if request.ResumeOnly {
		if found == nil || found.state != oncewardv1.Record_IN_PROGRESS || found.attempt.AttemptId != request.AttemptId {
			return &oncewardv1.BeginResponse{Outcome: oncewardv1.BeginResponse_UNRESOLVED}
		}
		response := found.unresolved(found.state)
		response.OwnAttempt = true
		return response
	}
	if found == nil {
		return m.start(request, &record{fingerprint: request.Fingerprint, createdAt: m.now()})
	}
	if found.fingerprint != nil && request.Fingerprint != nil && !proto.Equal(found.fingerprint, request.Fingerprint) {
		return &oncewardv1.BeginResponse{Outcome: oncewardv1.BeginResponse_MISMATCH}
	}
	left := found.until.Sub(m.now())
	retryAfter := uint64(max(left.Milliseconds(), 1))
	isExhausted := request.MaxAttempts > 0 && found.attempt.Number >= request.MaxAttempts
	switch found.state {
	// The backoff of a retryable record is checked below, after the retry window.
	case oncewardv1.Record_RETRYABLE:
	case oncewardv1.Record_IN_PROGRESS:
		if left > 0 && found.attempt.AttemptId == request.AttemptId {
			again := proto.Clone(found.attempt).(*oncewardv1.Attempt)
			again.Resumed = true
			return &oncewardv1.BeginResponse{Outcome: oncewardv1.BeginResponse_STARTED, Attempt: again}
		}
		if left > 0 {
			return &oncewardv1.BeginResponse{Outcome: oncewardv1.BeginResponse_IN_PROGRESS, RetryAfterMs: retryAfter}
		}
		found.crash = nil // The next Complete may come from Ask, and must not crash.
		if hold := oncewardv1.BeginRequest_HOLD; !isExhausted && (found.policy == hold || request.LapsePolicy == hold) {
			return found.unresolved(oncewardv1.Record_UNKNOWN)
		}
	case oncewardv1.Record_DEAD_LETTERED:
		return found.unresolved(found.state)
	default:
		m.restartRetention(request, found)
		return &oncewardv1.BeginResponse{Outcome: oncewardv1.BeginResponse_REPLAY, Record: found.message()}
	}
	window := cmp.Or(time.Duration(request.RetryWindowMs)*time.Millisecond, retryWindowDefault)
	if isExhausted || found.attempt.Number > 0 && m.now().Sub(found.createdAt) > window {
		m.endIn(found, 0)
		found.state, found.deadLetteredAt = oncewardv1.Record_DEAD_LETTERED, m.now()
		return found.unresolved(found.state)
	}
	if left > 0 {
		return &oncewardv1.BeginResponse{Outcome: oncewardv1.BeginResponse_BACKING_OFF, RetryAfterMs: retryAfter}
	}
	return m.start(request, found)
}

// stepOperation matches the operation of a workflow's step.
var stepOperation = regexp.MustCompile(`^[^/]*[^/ ]/`)

// restartRetention restarts the 90 days of a replayed step or inner call, at most once a week.
func (m *memory) restartRetention(request *oncewardv1.BeginRequest, found *record) {
	isPart := request.Parent != nil || stepOperation.MatchString(request.Address.GetOperation())
	age := m.advanced - found.retainedFrom
	if isPart && found.retention == innerResultDefault && age >= 7*24*time.Hour && age < found.retention {
		found.retainedFrom = m.advanced
	}
}

func (r *record) unresolved(state oncewardv1.Record_State) *oncewardv1.BeginResponse {
	record := r.message()
	record.State, record.Attempts = state, r.attempt.Number
	record.FencingToken, record.Checkpoint = r.attempt.FencingToken, r.attempt.Checkpoint
	if state == oncewardv1.Record_DEAD_LETTERED {
		record.CreatedAt, record.UpdatedAt = timestamppb.New(r.createdAt), timestamppb.New(r.deadLetteredAt)
	}
	return &oncewardv1.BeginResponse{Outcome: oncewardv1.BeginResponse_UNRESOLVED, Record: record}
}

func (m *memory) start(request *oncewardv1.BeginRequest, next *record) *oncewardv1.BeginResponse {
	lapsed := next.state == oncewardv1.Record_IN_PROGRESS
	m.token++
	next.lease = time.Duration(request.LeaseMs) * time.Millisecond
	if next.lease == 0 {
		next.lease = leaseDefault
	}
	next.attempt = &oncewardv1.Attempt{
		Number: next.attempt.GetNumber() + 1, AttemptId: request.AttemptId, FencingToken: m.token,
		LeaseMs: uint64(next.lease.Milliseconds()), Takeover: lapsed,
		MaybeExecuted: lapsed || next.attempt.GetMaybeExecuted(), Checkpoint: next.attempt.GetCheckpoint(),
	}
	next.state, next.policy = oncewardv1.Record_IN_PROGRESS, request.LapsePolicy
	retention := resultDefault
	if request.Parent != nil {
		retention = innerResultDefault
	}
	next.retention, next.expiresAfter = cmp.Or(milliseconds(request.RetentionMs), retention), retryableDefault
	next.crash = m.takeCrash(request.Address.GetOperation())
	m.endIn(next, next.lease)
	m.records[keyOf(request.Address)] = next
	return &oncewardv1.BeginResponse{Outcome: oncewardv1.BeginResponse_STARTED, Attempt: next.attempt}
}

func (r *record) message() *oncewardv1.Record {
	omitted := len(r.result.GetBody()) == 0 && r.result.GetBodySize() > 0
	return &oncewardv1.Record{State: r.state, Result: r.result, LastError: r.lastError, ResultOmitted: omitted}
}

// running returns the record at an address, whether the token is its current token, and whether that attempt is still
// running.
func (m *memory) running(address *oncewardv1.RecordAddress, token uint64) (found *record, current, running bool) {
	found = m.records[keyOf(address)]
	current = found != nil && found.attempt.FencingToken == token
	return found, current, current && found.state == oncewardv1.Record_IN_PROGRESS
}

// end wakes the calls that wait for an attempt to end.
func (m *memory) end() {
	close(m.changed)
	m.changed = make(chan struct{})
}

func (m *memory) Complete(
	_ context.Context, request *oncewardv1.CompleteRequest,
) (*oncewardv1.CompleteResponse, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	found, current, running := m.running(request.Address, request.FencingToken)
	if running && found.crash != nil {
		found.crash.happened.Store(true)
		m.crash()
	}
	switch {
	case request.FencingToken <= m.crashedToken:
		return nil, shared.ErrSimulatedCrash
	case found == nil:
		return &oncewardv1.CompleteResponse{Outcome: oncewardv1.CompleteResponse_NOT_FOUND}, nil
	case !current:
		return &oncewardv1.CompleteResponse{Outcome: oncewardv1.CompleteResponse_FENCED, Record: found.message()}, nil
	case !running && (found.state != oncewardv1.Record_DEAD_LETTERED ||
		request.Kind == oncewardv1.CompleteRequest_RETRYABLE):
		differs := !proto.Equal(found.result, request.Result)
		return &oncewardv1.CompleteResponse{
			Outcome: oncewardv1.CompleteResponse_ALREADY_STORED, ResultDiffers: differs,
		}, nil
	}
	found.result, found.lastError = request.Result, request.Error
	switch request.Kind {
	case oncewardv1.CompleteRequest_SUCCEEDED:
		found.state = oncewardv1.Record_SUCCEEDED
	case oncewardv1.CompleteRequest_FAILED:
		found.state = oncewardv1.Record_FAILED
	default:
		found.state = oncewardv1.Record_RETRYABLE
	}
	if found.state != oncewardv1.Record_RETRYABLE {
		found.expiresAfter = max(found.retention, cmp.Or(milliseconds(request.TombstoneRetentionMs), tombstoneDefault))
	}
	m.endIn(found, milliseconds(request.RetryAfterMs))
	m.end()
	return &oncewardv1.CompleteResponse{Outcome: oncewardv1.CompleteResponse_STORED}, nil
}

func (m *memory) Get(_ context.Context, request *oncewardv1.GetRequest) (*oncewardv1.GetResponse, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	found := m.records[keyOf(request.Address)]
	if found == nil {
		return &oncewardv1.GetResponse{}, nil
	}
	return &oncewardv1.GetResponse{Found: true, Record: found.message()}, nil
}

func (m *memory) Renew(_ context.Context, request *oncewardv1.RenewRequest) (*oncewardv1.RenewResponse, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	found, _, running := m.running(request.Address, request.FencingToken)
	if !running {
		return &oncewardv1.RenewResponse{Outcome: oncewardv1.RenewResponse_FENCED}, nil
	}
	if request.EndLease {
		m.endIn(found, 0)
		m.end()
		return &oncewardv1.RenewResponse{Outcome: oncewardv1.RenewResponse_RENEWED}, nil
	}
	lease := m.extend(found, request.LeaseMs)
	return &oncewardv1.RenewResponse{Outcome: oncewardv1.RenewResponse_RENEWED, LeaseMs: lease}, nil
}

func (m *memory) Checkpoint(
	_ context.Context, request *oncewardv1.CheckpointRequest,
) (*oncewardv1.CheckpointResponse, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	found, _, running := m.running(request.Address, request.FencingToken)
	if !running {
		return &oncewardv1.CheckpointResponse{Outcome: oncewardv1.CheckpointResponse_FENCED}, nil
	}
	saved := found.attempt.Checkpoint
	if saved != nil && strings.HasPrefix(request.Name, causePrefix) && !strings.HasPrefix(saved.Name, causePrefix) {
		return &oncewardv1.CheckpointResponse{Outcome: oncewardv1.CheckpointResponse_STALE}, nil
	}
	m.extend(found, request.LeaseMs)
	found.attempt = proto.Clone(found.attempt).(*oncewardv1.Attempt)
	found.attempt.Checkpoint = &oncewardv1.Checkpoint{Name: request.Name, Data: request.Data, Step: request.Step}
	return &oncewardv1.CheckpointResponse{Outcome: oncewardv1.CheckpointResponse_SAVED}, nil
}

func (m *memory) Release(_ context.Context, request *oncewardv1.ReleaseRequest) (*oncewardv1.ReleaseResponse, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	found, _, running := m.running(request.Address, request.FencingToken)
	if !running {
		return &oncewardv1.ReleaseResponse{Outcome: oncewardv1.ReleaseResponse_FENCED}, nil
	}
	found.state = oncewardv1.Record_RETRYABLE
	m.endIn(found, 0)
	found.attempt = proto.CloneOf(found.attempt)
	found.attempt.Number-- // A released attempt does not count.
	m.end()
	return &oncewardv1.ReleaseResponse{Outcome: oncewardv1.ReleaseResponse_RELEASED}, nil
}
