package onceward

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Workflow is one instance of a workflow. Each of its steps runs once.
type Workflow struct {
	client         *Client
	name, instance string
	options        []Option
}

// Workflow returns one instance of a workflow, such as the checkout of an order. The options apply to all its steps.
func (c *Client) Workflow(name, instance string, options ...Option) Workflow {
	if strings.Contains(name, "/") {
		options = append(options, func(s *settings) {
			s.faults = append(s.faults, fmt.Errorf("onceward: the workflow name %q must not contain a slash", name))
		})
	}
	return Workflow{client: c, name: name, instance: instance, options: options}
}

// Step runs a step of a workflow, or returns its stored result, so a restarted workflow resumes where it stopped. It
// calls [Once] with the operation "<workflow>/<step>" and the instance as the key.
func Step[T any](
	ctx context.Context, flow Workflow, step string,
	effect func(ctx context.Context, attempt *Attempt) (T, error), options ...Option,
) (T, error) {
	operation := flow.name + "/" + step
	return Once(ctx, flow.client, operation, flow.instance, effect, slices.Concat(flow.options, options)...)
}
