package onceward

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// stepRetention is the default [Retention] of a step.
const stepRetention = 90 * 24 * time.Hour

// Workflow is one instance of a workflow. Each of its steps runs once, for as long as its record is retained.
type Workflow struct {
	client         *Client
	name, instance string
	options        []Option
	steps          *callGroup
}

// Workflow returns one instance of a workflow, such as the checkout of an order. The options apply to all its steps.
// It can resume while the results of its earlier steps are stored: for 90 days, unless the client, the workflow or the
// step sets a [Retention].
func (c *Client) Workflow(name, instance string, options ...Option) Workflow {
	if strings.Contains(name, "/") {
		options = append(options, func(s *settings) {
			s.faults = append(s.faults, fmt.Errorf("onceward: the workflow name %q must not contain a slash", name))
		})
	}
	return Workflow{client: c, name: name, instance: instance, options: options, steps: &callGroup{}}
}

// Step runs a step of a workflow, or returns its stored result, so a restarted workflow resumes where it stopped. It
// calls [Once] with the operation "<workflow>/<step>" and the instance as the key, so each effect needs its own step
// name.
func Step[T any](
	ctx context.Context, flow Workflow, step string,
	effect func(ctx context.Context, attempt *Attempt) (T, error), options ...Option,
) (T, error) {
	operation := flow.name + "/" + step
	options = slices.Concat(flow.options, options, []Option{flow.asStep})
	return Once(ctx, flow.client, operation, flow.instance, effect, options...)
}

// asStep is the last option of a step, so it sees the options of the client, the workflow and the step.
func (w Workflow) asStep(s *settings) {
	s.steps = w.steps
	if !s.hasRetention {
		s.begin.RetentionMs = uint64(stepRetention.Milliseconds())
	}
}
