package driver

import (
	"context"
	"errors"
	"log"
	"strings"

	"github.com/onceward/onceward/clients/go"
)

// groupCall is a scenario's group of related calls: the steps of one Workflow value, or the Once calls inside one
// effect.
type groupCall struct {
	Operation, Within string
	ClientRepeatable  bool `json:"client_repeatable"`
	Calls             []member

	client *onceward.Client
	flow   onceward.Workflow
	runs   int
}

type member struct {
	Name, Key, Part, Retryable string
	Repeatable                 *bool
	Child                      bool
	Meanwhile                  *member
}

func (m *member) key(outer *onceward.Attempt) string {
	switch {
	case m.Key != "":
		return m.Key
	case m.Part != "":
		return outer.DownstreamKey(m.Part)
	default:
		return outer.DownstreamKey()
	}
}

func (m *member) options() []onceward.Option {
	switch {
	case m.Repeatable == nil:
		return nil
	case *m.Repeatable:
		return []onceward.Option{onceward.Repeatable()}
	default:
		return []onceward.Option{onceward.NotRepeatable()}
	}
}

func (g *groupCall) run(client *onceward.Client) result {
	ctx := context.Background()
	if g.ClientRepeatable {
		var err error
		if client, err = onceward.Dial(ctx, onceward.Repeatable()); err != nil {
			log.Fatal(err)
		}
	}
	g.client, g.flow = client, client.Workflow(g.Operation, "k")
	var logged strings.Builder
	log.SetOutput(&logged) // The default logger of slog writes there.
	makeAll := func(ctx context.Context, outer *onceward.Attempt) (string, error) {
		for _, call := range g.Calls {
			g.make(ctx, &call, outer)
		}
		return "done", nil
	}
	if g.Within == "attempt" {
		_, _ = onceward.Once(ctx, client, g.Operation, "k", makeAll)
	} else {
		_, _ = makeAll(ctx, nil)
	}
	// slog writes the operation last, and the scenarios expect it first.
	message, operation, _ := strings.Cut(strings.TrimSpace(logged.String()), "operation=")
	return result{"effect_runs": g.runs, "warnings": strings.Count(logged.String(), "\n"), "warning": operation + message}
}

func (g *groupCall) make(ctx context.Context, call *member, outer *onceward.Attempt) {
	effect := func(ctx context.Context, _ *onceward.Attempt) (string, error) {
		g.runs++
		if call.Meanwhile != nil {
			g.make(ctx, call.Meanwhile, outer)
		}
		if call.Retryable != "" {
			return "", onceward.Retryable(errors.New(call.Retryable))
		}
		return "done", nil
	}
	switch {
	case outer == nil:
		_, _ = onceward.Step(ctx, g.flow, call.Name, effect)
	case call.Child:
		child := g.client.Workflow(g.Operation, call.key(outer))
		_, _ = onceward.Step(ctx, child, call.Name, effect)
	default:
		_, _ = onceward.Once(ctx, g.client, g.Operation+"/"+call.Name, call.key(outer), effect, call.options()...)
	}
}
