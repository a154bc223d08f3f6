package client_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardtest"
)

func TestFailurePaths(t *testing.T) {
	text, err := os.ReadFile("../failure-paths.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, scenario := range strings.Split(strings.TrimSpace(string(text)), "\n\n")[1:] {
		lines := strings.Split(scenario, "\n")
		t.Run(lines[0], func(t *testing.T) {
			player := pathPlayer{client: oncewardtest.New(t), charges: map[string]bool{}}
			for _, step := range lines[1:] {
				call, expected, _ := strings.Cut(step, " -> ")
				words := strings.Fields(call)
				if found := pathOutcome(player.run(t.Context(), words[0], words[1:])); found != expected {
					t.Fatalf("%s, but got %s", step, found)
				}
			}
		})
	}
}

var pathOptions = map[string]onceward.Option{
	"repeatable": onceward.Repeatable(),
	"window":     onceward.RetryWindow(23 * time.Hour),
	"retention":  onceward.Retention(90 * 24 * time.Hour),
	"brief":      onceward.Retention(48 * time.Hour),
	"tombstone":  onceward.Tombstone(20 * 24 * time.Hour),
	"twice":      onceward.MaxAttempts(2),
	"ask":        onceward.Ask(func(context.Context, *onceward.Attempt) (string, bool, error) { return "found", true, nil }),
}

type pathPlayer struct {
	client  *onceward.Client
	charges map[string]bool
	crash   *oncewardtest.Crash
}

func pathOutcome(result any, err error) string {
	var notRun *onceward.NotRun
	var notStored *onceward.NotStored
	switch {
	case errors.As(err, &notStored):
		return string(notStored.Outcome)
	case errors.As(err, &notRun):
		return string(notRun.Outcome)
	case err != nil:
		return "thrown"
	}
	return fmt.Sprint(result)
}

func (p *pathPlayer) charge(ctx context.Context, attempt *onceward.Attempt, flags []string) (string, error) {
	if slices.Contains(flags, "backoff") {
		return "", onceward.RetryableAfter(errors.New("busy"), time.Minute)
	}
	key := fmt.Sprint(len(p.charges))
	if slices.Contains(flags, "keyed") {
		key = attempt.DownstreamKey("charge")
	}
	p.charges[key] = true
	if slices.Contains(flags, "checkpoint") {
		if err := attempt.Checkpoint(ctx, "sent", nil); err != nil {
			return "", err
		}
	}
	if slices.Contains(flags, "throws") {
		return "", errors.New("timeout")
	}
	if attempt.Reached != nil {
		return attempt.Reached.Name, nil
	}
	return "paid", nil
}

func (p *pathPlayer) run(ctx context.Context, command string, words []string) (any, error) {
	options := []onceward.Option{onceward.Wait(0)}
	for _, flag := range words {
		if option, found := pathOptions[flag]; found {
			options = append(options, option)
		}
	}
	charge := func(ctx context.Context, a *onceward.Attempt) (string, error) { return p.charge(ctx, a, words) }
	switch command {
	case "once":
		return onceward.Once(ctx, p.client, "charge", "1", charge, options...)
	case "step":
		return onceward.Step(ctx, p.client.Workflow("checkout", "1", options...), "charge", charge)
	case "inner":
		return onceward.Once(ctx, p.client, "pay", "1", func(ctx context.Context, a *onceward.Attempt) (string, error) {
			return onceward.Once(ctx, p.client, "charge", a.DownstreamKey("charge"), charge)
		}, onceward.Repeatable(), onceward.RetryWindow(0))
	case "nested":
		return onceward.Once(ctx, p.client, "pay", "1", func(ctx context.Context, _ *onceward.Attempt) (string, error) {
			return pathOutcome(p.run(ctx, "once", words)), nil
		}, onceward.Repeatable())
	case "handle":
		verdict := onceward.Handle(ctx, p.client, "charge", "1", func(ctx context.Context, a *onceward.Attempt) error {
			_, err := p.charge(ctx, a, words)
			return err
		}, onceward.RetryFor(time.Hour))
		return map[onceward.Action]string{onceward.Later: "later", onceward.Dead: "dead"}[verdict.Action], nil
	case "charges":
		return len(p.charges), nil
	case "crash":
		p.crash = oncewardtest.CrashAfterEffect(p.client, words...)
		return "", nil
	case "crashed":
		return p.crash.Happened(), nil
	case "advance":
		duration, err := time.ParseDuration(words[0] + "s")
		oncewardtest.AdvanceTime(p.client, duration)
		return "", err
	case "enqueue":
		if len(words) > 2 {
			options = append(options, onceward.InOrder(words[2], 1))
		}
		event, err := p.client.Enqueue(ctx, "orders", words[0], words[1], options...)
		return map[bool]string{false: "accepted", true: "duplicate"}[event.Duplicate], err
	case "events":
		var events []string
		for _, e := range oncewardtest.Enqueued(p.client) {
			sequence := "0"
			if e.Sequence != nil {
				sequence = fmt.Sprint(*e.Sequence)
			}
			fields := []string{e.Namespace, e.Topic, e.Key, e.Stream, sequence, e.ContentType, string(e.Body)}
			events = append(events, strings.Join(fields, "|"))
		}
		return strings.Join(events, ","), nil
	}
	return "an unknown command", nil
}
