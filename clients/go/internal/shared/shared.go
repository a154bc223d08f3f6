// Package shared holds what the client and its middlewares have in common but do not export.
package shared

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/grpc/status"
)

// ReplayDiffers is the name of a metadata entry in a stored result. Its value is the path of a field that cannot be
// restored. The clients in all languages fail a replay if the entry is present.
const ReplayDiffers = "replay-differs"

// KeyMax is the sidecar's limit for a key, in bytes.
const KeyMax = 512

// Fingerprint is a request's fingerprint as this release computes it (Current), and as earlier releases did (Previous).
// Previous is tried after a mismatch, so that a retry after an upgrade is still recognized as a duplicate. Previous is
// nil if both are the same.
type Fingerprint struct{ Current, Previous []byte }

// MarkKind is what a handler's error says about the whole request.
type MarkKind int

const (
	Unmarked MarkKind = iota
	// Retryable and Fatal are the handler's own marks.
	Retryable
	Fatal
	// RolledBack is the Retryable that InTx adds after a rollback.
	RolledBack
	// OfInnerCall is the error of a Once inside the handler.
	OfInnerCall
	// Foreign is a Retryable or Fatal of other work, or one that other branches of a joined error do not share.
	Foreign
)

// Mark classifies a handler's error.
type Mark struct {
	Kind MarkKind
	// Pause is the backoff of a Retryable.
	Pause time.Duration
}

// MarkOf classifies the error of a handler that ran with this context. The package onceward sets it.
var MarkOf func(ctx context.Context, err error) Mark

// ErrUncommitted is wrapped by the error of an effect that returned a success without having committed its writes.
var ErrUncommitted = errors.New("onceward: the effect returned without a confirmed commit, so its outcome is unknown")

// warningsMax bounds memory and log volume in programs that generate operation names.
const warningsMax = 1024

// Warnings logs each message once per operation. The zero value is ready to use.
type Warnings struct {
	mu     sync.Mutex
	logged map[[2]string]bool
}

// Warn logs to slog's default logger.
func (w *Warnings) Warn(operation, message string, attributes ...any) {
	w.mu.Lock()
	if w.logged == nil {
		w.logged = map[[2]string]bool{}
	}
	key := [2]string{operation, message}
	first := !w.logged[key] && len(w.logged) < warningsMax
	if first {
		w.logged[key] = true
	}
	w.mu.Unlock()
	if first {
		logger := slog.Default()
		if operation != "" {
			logger = logger.With("operation", operation)
		}
		logger.Warn("onceward: "+message, attributes...)
	}
}

// TypeName names the type of an error or a panic's value, but never its message. It skips the wrappers of fmt.Errorf
// and of this client. All gRPC errors have the same type, so for those it returns the name of the status code instead.
func TypeName(value any) string {
	name := fmt.Sprintf("%T", value)
	if wrapper, wraps := value.(interface{ Unwrap() error }); wraps && name == "*fmt.wrapError" {
		return TypeName(wrapper.Unwrap())
	}
	if wrapper, wraps := value.(interface{ OncewardCause() error }); wraps {
		return TypeName(wrapper.OncewardCause())
	}
	if failure, found := value.(interface{ GRPCStatus() *status.Status }); found && name == "*status.Error" {
		return code.Code(failure.GRPCStatus().Code()).String()
	}
	return name
}
