package oncewardtest

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onceward/onceward/clients/go"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"google.golang.org/protobuf/proto"
)

// memories has the records of each client from New, until its test ends.
var memories sync.Map

func memoryOf(client *onceward.Client) *memory {
	found, ok := memories.Load(client)
	if !ok {
		panic("oncewardtest: pass a client that oncewardtest.New returned in a running test")
	}
	return found.(*memory)
}

// AdvanceTime moves the clock of the client's records forward, which ends leases, backoffs and retry windows, and
// expires results and keys. It does not affect Go timers, and panics if the duration is negative.
func AdvanceTime(client *onceward.Client, duration time.Duration) {
	if duration < 0 {
		panic("oncewardtest: AdvanceTime cannot go back, but got " + duration.String())
	}
	m := memoryOf(client)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.advanced += duration
	for key, found := range m.records {
		age := m.advanced - found.retainedFrom
		isFinished := found.state == oncewardv1.Record_SUCCEEDED || found.state == oncewardv1.Record_FAILED
		hasNotRun := found.state == oncewardv1.Record_RETRYABLE && !found.attempt.GetMaybeExecuted()
		if (isFinished || hasNotRun) && age >= found.expiresAfter {
			delete(m.records, key)
		} else if size := len(found.result.GetBody()); size > 0 && age >= found.retention {
			found.result = proto.CloneOf(found.result)
			found.result.Body, found.result.BodySize = nil, uint64(size)
		}
	}
	m.end()
}

// Crash is a crash that [CrashAfterEffect] has planned.
type Crash struct {
	operations []string
	happened   atomic.Bool
}

// Happened reports whether the crash has happened. Assert it, or a test with a mistyped operation passes without a
// crash.
func (c *Crash) Happened() bool { return c.happened.Load() }

// CrashAfterEffect simulates a crash after the next effect has run, but before its outcome is stored. If operations are
// given, only an effect of one of those operations triggers the crash. The crash loses the outcome of every running
// effect, and the call that ran the triggering effect returns a [*onceward.NotStored]. The next call behaves like a
// retry after the process was killed and its lease has expired. If the triggering effect returns an error that is
// neither Retryable nor Fatal, there is no crash.
func CrashAfterEffect(client *onceward.Client, operations ...string) *Crash {
	m := memoryOf(client)
	m.mu.Lock()
	defer m.mu.Unlock()
	crash := &Crash{operations: slices.Clone(operations)}
	m.planned = append(m.planned, crash)
	return crash
}

// takeCrash removes and returns the first planned crash that matches the operation, or nil.
func (m *memory) takeCrash(operation string) *Crash {
	for index, crash := range m.planned {
		if len(crash.operations) == 0 || slices.Contains(crash.operations, operation) {
			m.planned = slices.Delete(m.planned, index, index+1)
			return crash
		}
	}
	return nil
}

// crash simulates the crash: it ends every running attempt, and makes Complete reject all tokens issued so far. Each
// record gets a new token, because Ask later completes an unresolved record with the record's token, and that Complete
// must be accepted.
func (m *memory) crash() {
	m.crashedToken = m.token
	for _, found := range m.records {
		m.token++
		found.attempt, found.crash = proto.CloneOf(found.attempt), nil
		found.attempt.FencingToken = m.token
		if found.state == oncewardv1.Record_IN_PROGRESS && found.until.After(m.now()) {
			m.endIn(found, 0)
		}
	}
	m.end()
}
