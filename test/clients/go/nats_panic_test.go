package client_test

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardnats"
	"github.com/onceward/onceward/clients/go/oncewardtest"
)

// untold is a message whose server is told nothing.
type untold struct{}

func (untold) Ack() error                       { return nil }
func (untold) NakWithDelay(time.Duration) error { return nil }
func (untold) InProgress() error                { return nil }
func (untold) Term() error                      { return nil }

func discard[M any](context.Context, M, oncewardnats.DeadLetter) error { return nil }

// A message that is said to be worked on for ever never comes again.
func TestAMessageIsNotKeptFromComingAgainAfterAPanic(t *testing.T) {
	client := oncewardtest.New(t)
	func() {
		defer func() { _ = recover() }()
		message := oncewardnats.WithDeadLetters(untold{}, discard)
		oncewardnats.Handle(t.Context(), client, "apply", "1", message, func(context.Context, *onceward.Attempt) error {
			panic("a bug of the effect")
		})
	}()
	eventually(t, "the end of all signs", func() bool {
		stacks := make([]byte, 1<<24)
		return !strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "oncewardnats.keepAlive")
	})
}
