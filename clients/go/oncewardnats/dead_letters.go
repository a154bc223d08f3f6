package oncewardnats

import (
	"context"
	"errors"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/internal/shared"
)

const (
	// delay is the redelivery delay of a message whose call had an invalid option, or whose dead letter could not be
	// stored.
	delay = 5 * time.Second
	// reasonMax is the maximum length of a reason, in bytes.
	reasonMax = 1000
)

var warnings shared.Warnings

// DeadLetter says why a message is dead-lettered.
type DeadLetter struct {
	// Key is the message's idempotency key. It is empty if the message's key is invalid.
	Key string
	// Reason is an outcome and its explanation on one line, such as "FAILED: no such order".
	Reason string
	// Headers should be set on the stored copy of the message. They let an operator find the message's record.
	Headers map[string]string
}

// Delivery is a message with its dead-letter function. Create it with [WithDeadLetters].
type Delivery interface {
	Message
	deadLetter(context.Context, DeadLetter) error
}

type withDeadLetters struct {
	Message
	store func(context.Context, DeadLetter) error
}

func (m withDeadLetters) deadLetter(ctx context.Context, letter DeadLetter) error {
	return m.store(ctx, letter)
}

// WithDeadLetters returns the message to pass to [Handle]. If the message cannot be processed or has failed
// permanently, Handle calls store. That function must save the message, because the server will not redeliver it. If
// store fails, the message is delayed instead. If store publishes a copy of the message, it must remove the Nats-*
// headers, or JetStream drops the copy. See docs/reference/consumers.md for a function that removes them. It panics
// if store is nil.
func WithDeadLetters[M Message](
	message M, store func(ctx context.Context, message M, letter DeadLetter) error,
) Delivery {
	if store == nil {
		panic("oncewardnats: WithDeadLetters needs a function that stores a message that cannot be processed")
	}
	return withDeadLetters{message, func(ctx context.Context, letter DeadLetter) error {
		return store(ctx, message, letter)
	}}
}

// keep passes a message that is dead or has failed permanently to its dead-letter function, and returns the verdict to
// act on. That verdict is Later if the function fails or an option is invalid, so that the message is not lost.
func keep(ctx context.Context, operation, key string, message Delivery, verdict onceward.Verdict) onceward.Verdict {
	isDead := verdict.Action == onceward.Dead
	if key == "" || len(key) > shared.KeyMax || !utf8.ValidString(key) {
		key = ""
	} else if isDead && verdict.Outcome() == onceward.Refused {
		warnings.Warn(operation, "an option is wrong, so such messages are delayed until it is fixed",
			"key", key, "error", verdict.Err)
		return onceward.Verdict{Action: onceward.Later, Delay: delay, Err: verdict.Err}
	}
	if !isDead && verdict.Outcome() != onceward.Failed {
		return verdict
	}
	if err := message.deadLetter(ctx, letterOf(operation, key, verdict)); err != nil {
		warnings.Warn(operation, "the dead-letter function failed, so messages are delayed until it succeeds", "error", err)
		return onceward.Verdict{Action: onceward.Later, Delay: delay, Err: errors.Join(verdict.Err, err)}
	}
	return verdict
}

func letterOf(operation, key string, verdict onceward.Verdict) DeadLetter {
	// A line break would end a NATS header.
	reason := string(verdict.Outcome()) + ": " + strings.Join(strings.Fields(verdict.Err.Error()), " ")
	reason = strings.ToValidUTF8(reason[:min(len(reason), reasonMax)], "")
	headers := map[string]string{"onceward-reason": reason, "onceward-operation": operation}
	if key != "" && !strings.ContainsAny(key, "\r\n") {
		headers["onceward-key"] = key
	}
	return DeadLetter{Key: key, Reason: reason, Headers: headers}
}
