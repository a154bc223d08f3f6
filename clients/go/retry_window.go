package onceward

import (
	"cmp"
	"fmt"
	"time"

	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
)

// repeatableWindow is the default [RetryWindow] of a repeatable call. Stripe remembers a key for 24 hours.
const repeatableWindow = 23 * time.Hour

// windowOf returns the call's retry window, or else the sidecar's default.
func windowOf(begin *oncewardv1.BeginRequest) time.Duration {
	return cmp.Or(milliseconds(begin.RetryWindowMs), 89*24*time.Hour)
}

// isPastWindow reports whether the record's last change came after the retry window. Both timestamps are from the
// store's clock.
func isPastWindow(begin *oncewardv1.BeginRequest, record *oncewardv1.Record) bool {
	if record.GetCreatedAt() == nil || record.GetUpdatedAt() == nil {
		return false
	}
	return record.UpdatedAt.AsTime().Sub(record.CreatedAt.AsTime()) > windowOf(begin)
}

// windowError adds "the retry window has passed" to cause if that is why the record was dead-lettered. Otherwise it
// returns cause, which may be nil.
func windowError(begin *oncewardv1.BeginRequest, record *oncewardv1.Record, cause error) error {
	if record.GetState() != oncewardv1.Record_DEAD_LETTERED || !isPastWindow(begin, record) {
		return cause
	}
	passed := fmt.Errorf("the retry window of %v has passed (raise RetryWindow only if a later retry cannot repeat "+
		"the effect)", windowOf(begin))
	if cause == nil {
		return passed
	}
	return fmt.Errorf("%w: %w", passed, cause)
}
