// Package oncewardnats handles messages of NATS JetStream once.
package oncewardnats

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/onceward/onceward/clients/go"
)

// keepAliveInterval is the interval between InProgress acknowledgements. The consumer's AckWait must be longer.
const keepAliveInterval = 500 * time.Millisecond

// Message is the part of jetstream.Msg that this package uses, so that it does not depend on nats.go.
type Message interface {
	Ack() error
	NakWithDelay(delay time.Duration) error
	InProgress() error
	Term() error
}

// Handle runs the effect of a message once, and then acknowledges, delays or terminates the message. Use the message's
// ID as the key, such as its Nats-Msg-Id header. The message is not redelivered while the effect runs, provided that
// the consumer's AckWait is at least 2 s.
//
// Wrap the message in [WithDeadLetters]. If an option is invalid, the message is delayed.
//
// Handle has already acted on the verdict that it returns. If the acknowledgement fails, its error is joined to the
// verdict's Err and the server redelivers the message.
func Handle(
	ctx context.Context, client *onceward.Client, operation, key string, message Delivery,
	effect func(ctx context.Context, attempt *onceward.Attempt) error, options ...onceward.Option,
) onceward.Verdict {
	stop := sync.OnceFunc(keepAlive(message))
	defer stop() // Also stops the keepalive if the effect panics.
	verdict := onceward.Handle(ctx, client, operation, key, effect, options...)
	verdict = keep(ctx, operation, key, message, verdict)
	stop()
	var err error
	switch verdict.Action {
	case onceward.Ack:
		err = message.Ack()
	case onceward.Later:
		err = message.NakWithDelay(verdict.Delay)
	case onceward.Dead:
		err = message.Term() // Servers before 2.10.4 ignore a Term that has a reason.
	}
	verdict.Err = errors.Join(verdict.Err, err)
	return verdict
}

// keepAlive sends InProgress periodically. Nothing more is sent after stop returns.
func keepAlive(message Message) (stop func()) {
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		ticker := time.NewTicker(keepAliveInterval)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				_ = message.InProgress() // If this fails, the redelivery finds the effect in progress.
			case <-stopping:
				return
			}
		}
	}()
	return func() {
		close(stopping)
		<-stopped
	}
}
