package onceward

import (
	"context"
	"errors"
	"time"
)

// An Action is what to do with a message.
type Action int

const (
	// Ack means that the message is done with: the effect has happened, now or before, has failed for good, or is
	// stale.
	Ack Action = iota + 1
	// Later means that the message has to be delivered again, after the Delay.
	Later
	// Dead means that delivering it again does not help: put it where somebody looks.
	Dead
)

// Verdict says what to do with a message.
type Verdict struct {
	Action Action
	Delay  time.Duration
	// Err says why. It may be set with Ack, too: the effect has failed for good, or its result was not stored.
	Err error
}

// laterPause is the delay where nothing better is known. The next delivery is told how long the attempt may take.
const laterPause = time.Second

// Handle runs the effect of a message once, whatever the queue delivers again. The key is the message's id. Unless an
// option says otherwise it does not wait for another consumer of the same message.
func Handle(
	ctx context.Context, client *Client, operation, key string,
	effect func(ctx context.Context, attempt *Attempt) error, options ...Option,
) Verdict {
	var failed error
	run := func(ctx context.Context, attempt *Attempt) (Result, error) {
		failed = effect(ctx, attempt)
		return Result{}, failed
	}
	_, err := client.run(ctx, operation, key, run, append([]Option{Wait(0)}, options...))
	return verdictOf(err, endingOf(failed))
}

// verdictOf judges the error of a run by what the effect said of its own, if it ran and said anything.
func verdictOf(err error, said *ending) Verdict {
	verdict := Verdict{Action: Later, Delay: laterPause, Err: err}
	var notRun *NotRun
	var notStored *NotStored
	switch {
	case errors.As(err, &notStored) && (notStored.Outcome == NoAnswer || notStored.Outcome == Denied):
		// Nobody else would end the attempt, and those behind it in a stream wait for that.
	case err == nil, notStored != nil:
		return Verdict{Action: Ack, Err: err}
	case said != nil && said.fatal:
		return Verdict{Action: Ack, Err: err}
	case said != nil:
		verdict.Delay = max(said.after, laterPause)
	case errors.As(err, &notRun):
		verdict.Delay = max(notRun.RetryAfter, laterPause)
		switch notRun.Outcome {
		case Failed, Stale:
			return Verdict{Action: Ack, Err: err}
		case Mismatch, Unresolved, Conflict, Refused:
			return Verdict{Action: Dead, Err: err}
		}
	}
	return verdict
}
