package onceward

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onceward/onceward/clients/go/internal/shared"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	backlogEntriesMax = 100_000
	backlogBytesMax   = 32 << 20
	backlogAgeMax     = 10 * time.Minute
	// The backlog retries its calls in rounds. A round makes up to roundDraining concurrent calls. After a round in
	// which every call failed, the next round makes only up to roundProbing.
	roundDraining = 256
	roundProbing  = 8
)

// backlog retries, in the background, the Releases and Completes that got no response. Without these retries, an outage
// would leave keys unresolved although the client knows their outcome. The zero value is ready to use.
type backlog struct {
	warnings shared.Warnings
	// trying is locked during a background round, and during the last rounds of flush.
	trying sync.Mutex

	mu sync.Mutex
	// fresh has the entries that the backlog has not tried yet, and failed has the entries that it has tried without
	// success. Fresh entries are tried first, so that they do not wait behind entries that keep failing because their
	// shard is unavailable.
	fresh, failed []backlogEntry
	// count and bytes include the entries of a running round.
	count, bytes    int
	running, closed bool
}

type backlogEntry struct {
	call    func() error
	bytes   int
	addedAt time.Time
}

// isTransient reports whether a later try can succeed. That includes Unauthenticated, because a revoked token may soon
// be replaced in the token file.
func isTransient(err error) bool {
	return err != nil && (isRetryableStatus(err) || status.Code(err) == codes.Unauthenticated)
}

// persist makes a call that is safe to repeat, and leaves any retries to the backlog.
func (b *backlog) persist(call func() error) {
	if isTransient(call()) {
		b.add(call, 0)
	}
}

// add queues a call that is safe to repeat. bytes is the size of the Complete request that the call keeps in
// memory, or 0 for any other call.
func (b *backlog) add(call func() error, bytes int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.count >= backlogEntriesMax || b.bytes+bytes > backlogBytesMax {
		b.warnings.Warn("", "too many outcomes wait for the sidecar, so some keys may stay unresolved")
		return
	}
	b.count, b.bytes = b.count+1, b.bytes+bytes
	b.fresh = append(b.fresh, backlogEntry{call, bytes, time.Now()})
	if !b.running {
		b.running = true
		go b.run()
	}
}

// probePauseMax is the longest pause after a round that failed.
const probePauseMax = 2 * time.Second

func (b *backlog) run() {
	for size := roundDraining; b.keepRunning(); {
		b.trying.Lock()
		progressed := b.round(size)
		b.trying.Unlock()
		if progressed {
			size = roundDraining
		} else {
			size = roundProbing
			time.Sleep(probePauseMax/4 + rand.N(probePauseMax*3/4))
		}
	}
}

func (b *backlog) keepRunning() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running = b.count > 0 && !b.closed
	return b.running
}

// flush tries the waiting entries immediately. A background round may be trying other entries at the same time, so
// flush then waits for that round to end, and tries the entries that are left.
func (b *backlog) flush(ctx context.Context) {
	b.drain(ctx)
	b.trying.Lock()
	defer b.trying.Unlock()
	b.drain(ctx)
}

// drain runs rounds until no entry is waiting, every call of a round has a transient failure, or ctx ends.
func (b *backlog) drain(ctx context.Context) {
	for ctx.Err() == nil && b.round(roundDraining) {
	}
}

func (b *backlog) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed = true; b.count > 0 {
		b.warnings.Warn("", "the client was closed before it could report some outcomes, so their keys may stay "+
			"unresolved", "keys", b.count)
	}
}

// round tries up to size entries, and reports whether any of them left the backlog, by succeeding or by failing
// permanently.
func (b *backlog) round(size int) bool {
	var calls sync.WaitGroup
	var progressed atomic.Bool
	for _, entry := range b.take(size) {
		calls.Go(func() {
			if b.settle(entry, entry.call()) {
				progressed.Store(true)
			}
		})
	}
	calls.Wait()
	return progressed.Load()
}

func (b *backlog) take(size int) []backlogEntry {
	b.mu.Lock()
	defer b.mu.Unlock()
	expire := func(entry backlogEntry) bool {
		if time.Since(entry.addedAt) <= backlogAgeMax {
			return false
		}
		b.warnings.Warn("", "the sidecar was unavailable for 10 minutes, so some keys may stay unresolved")
		b.count, b.bytes = b.count-1, b.bytes-entry.bytes
		return true
	}
	var taken []backlogEntry
	for _, list := range []*[]backlogEntry{&b.fresh, &b.failed} {
		*list = slices.DeleteFunc(*list, expire)
		count := min(size-len(taken), len(*list))
		taken = append(taken, (*list)[:count]...)
		*list = slices.Delete(*list, 0, count)
	}
	return taken
}

func (b *backlog) settle(entry backlogEntry, err error) (ended bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if isTransient(err) {
		b.failed = append(b.failed, entry)
		return false
	}
	b.count, b.bytes = b.count-1, b.bytes-entry.bytes
	return true
}
