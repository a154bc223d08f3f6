package driver

import (
	"context"
	"time"

	"github.com/onceward/onceward/clients/go"
)

type messageCall struct {
	Operation, Key, Stream string
	Sequence               uint64
	Repeatable             bool
	RetryForMs             int `json:"retry_for_ms"`
	Effect                 effect
}

func (c *messageCall) run(client *onceward.Client) result {
	options := []onceward.Option{onceward.RetryFor(time.Duration(c.RetryForMs) * time.Millisecond)}
	if c.Repeatable {
		options = append(options, onceward.Repeatable())
	}
	if c.Stream != "" {
		options = append(options, onceward.InOrder(c.Stream, c.Sequence))
	}
	run := func(ctx context.Context, attempt *onceward.Attempt) error {
		_, err := c.Effect.run(ctx, attempt)
		return err
	}
	verdict := onceward.Handle(context.Background(), client, c.Operation, c.Key, run, options...)
	actions := map[onceward.Action]string{onceward.Ack: "ack", onceward.Later: "later", onceward.Dead: "dead"}
	return result{
		"action": actions[verdict.Action], "delay_ms": verdict.Delay.Milliseconds(), "effect_runs": c.Effect.runs,
		"outcome": verdict.Outcome(),
	}
}

type workflowCall struct {
	Name, Key  string
	Repeatable bool
	Steps      []struct {
		Name   string
		Effect effect
	}
}

func (c *workflowCall) run(client *onceward.Client) result {
	var options []onceward.Option
	if c.Repeatable {
		options = append(options, onceward.Repeatable())
	}
	flow := client.Workflow(c.Name, c.Key, options...)
	returned, runs := []string{}, 0
	for _, step := range c.Steps {
		value, err := onceward.Step(context.Background(), flow, step.Name, step.Effect.run)
		runs += step.Effect.runs
		if err != nil {
			told := resultOf(err)
			told["effect_runs"] = runs
			return told
		}
		returned = append(returned, value)
	}
	return result{"returns": returned, "effect_runs": runs}
}
