package onceward

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Workflow is one run of several steps, each of which happens once.
type Workflow struct {
	client         *Client
	name, instance string
	options        []Option
}

// Workflow names a run, such as the checkout of one order. The options hold for all of its steps.
func (c *Client) Workflow(name, instance string, options ...Option) Workflow {
	if strings.Contains(name, "/") {
		options = append(options, func(s *settings) {
			s.faults = append(s.faults, fmt.Errorf("onceward: the workflow name %q must not contain a slash", name))
		})
	}
	return Workflow{client: c, name: name, instance: instance, options: options}
}

// Step runs one step of a workflow, or returns what it returned before. So a workflow that is started again goes on
// where it had got to. It is [Once] with the operation "workflow/step" and the instance as its key.
func Step[T any](
	ctx context.Context, flow Workflow, step string,
	effect func(ctx context.Context, attempt *Attempt) (T, error), options ...Option,
) (T, error) {
	operation := flow.name + "/" + step
	return Once(ctx, flow.client, operation, flow.instance, effect, slices.Concat(flow.options, options)...)
}
