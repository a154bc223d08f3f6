package onceward

import (
	"context"
	"errors"
	"net/url"
	"slices"

	"github.com/onceward/onceward/clients/go/internal/shared"
)

// A mark is a Retryable or Fatal error. It decides an effect's outcome only if it describes that whole effect.

func init() { shared.MarkOf = markOf }

func markOf(ctx context.Context, err error) shared.Mark {
	mark := endingOf(err)
	switch {
	case mark == nil && (errors.As(err, new(effectError)) || errors.As(err, new(*NotRun))):
		return shared.Mark{Kind: shared.OfInnerCall}
	case mark == nil:
		return shared.Mark{}
	case !AttemptFrom(ctx).owns(ctx, err, mark.fatal):
		return shared.Mark{Kind: shared.Foreign}
	case mark.fatal:
		return shared.Mark{Kind: shared.Fatal}
	case mark.rolledBack != nil:
		return shared.Mark{Kind: shared.RolledBack}
	default:
		return shared.Mark{Kind: shared.Retryable, Pause: mark.after}
	}
}

// withoutForeignMark hides the marks in err unless they are this attempt's own, so that the outcome is unknown. ctx is
// the context of the work that returned err.
func (a *Attempt) withoutForeignMark(ctx context.Context, err error) error {
	if mark := endingOf(err); mark != nil && !a.owns(ctx, err, mark.fatal) {
		return unmarked(err)
	}
	return err
}

// unmarked hides the marks in err, also from IsFatal and Verdict.Outcome, which look through one effectError.
func unmarked(err error) error { return effectErrorOf(effectErrorOf(err)) }

// owns reports whether every branch of err has a mark of this attempt: a Fatal if fatal is true, or else a Retryable.
func (a *Attempt) owns(ctx context.Context, err error, fatal bool) bool {
	switch err := err.(type) {
	case *ending:
		return err.fatal == fatal && !a.isForeign(ctx, err)
	case *url.Error, *NotRun:
		return false // A request or an inner call was interrupted, and the mark is the cause of its context.
	case interface{ Unwrap() []error }:
		return !slices.ContainsFunc(err.Unwrap(), func(branch error) bool { return !a.owns(ctx, branch, fatal) })
	case interface{ Unwrap() error }:
		return a.owns(ctx, err.Unwrap(), fatal)
	default:
		return false
	}
}

// isForeign reports whether the mark cancelled the effect's context, as errgroup does with the error of a sibling, or
// belongs to another attempt.
func (a *Attempt) isForeign(ctx context.Context, mark *ending) bool {
	if mark.rolledBack != nil && mark.rolledBack != a {
		return true
	}
	for _, each := range []context.Context{ctx, a.parts.caller} {
		if each != nil && errors.Is(context.Cause(each), mark) && endingOf(context.Cause(each)) != nil {
			return true
		}
	}
	isOlder := mark.createdAt < a.parts.startedAt
	for outer := a.parts.outer; outer != nil; outer = outer.parts.outer {
		if isOlder && mark.createdAt >= outer.parts.startedAt {
			return true
		}
		// An earlier failure does not count, because the mark may be a constant that both effects use.
		if outer.parts.hasTxError(mark, a.parts.startedAt) {
			return true
		}
	}
	// A mark belongs to the first attempt that returns it and was running when it was created. A constant is older than
	// every attempt that returns it, so it never gets an owner.
	if !isOlder {
		mark.owner.CompareAndSwap(0, a.parts.startedAt)
	}
	owner := mark.owner.Load()
	return owner != 0 && owner != a.parts.startedAt
}

// hasTxError reports whether an InTx has failed with the mark since eventClock had the given value.
func (p *parts) hasTxError(mark *ending, since uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, failed := range p.txErrors {
		if failed.number > since && endingOf(failed.err) == mark {
			return true
		}
	}
	return false
}
