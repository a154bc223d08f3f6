// Package driver runs the scenarios of clients/conformance.
package driver

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"sync"

	"github.com/onceward/onceward/clients/go"
)

// call is one call of a scenario. Exactly one of its fields is set.
type call struct {
	Once     *onceCall
	Ask      *onceCall
	Handle   *messageCall
	Workflow *workflowCall
	Group    *groupCall
	Lease    *leaseCall
	HTTP     *httpCall
	GRPC     *grpcCall
}

// result has the fields that the README of clients/conformance lists.
type result map[string]any

// Main reads calls from stdin, and prints the result of each.
func Main(middleware Middleware) {
	var calls []call
	if err := json.NewDecoder(os.Stdin).Decode(&calls); err != nil {
		log.Fatal(err)
	}
	client, err := onceward.Dial(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	results := make([]result, len(calls))
	var all sync.WaitGroup
	for index, call := range calls {
		all.Go(func() {
			results[index] = call.run(client, middleware)
		})
	}
	all.Wait()
	if err := json.NewEncoder(os.Stdout).Encode(results); err != nil {
		log.Fatal(err)
	}
}

func (c call) run(client *onceward.Client, middleware Middleware) result {
	switch {
	case c.Once != nil:
		return c.Once.run(client)
	case c.Ask != nil:
		return c.Ask.run(client)
	case c.Handle != nil:
		return c.Handle.run(client)
	case c.Workflow != nil:
		return c.Workflow.run(client)
	case c.Group != nil:
		return c.Group.run(client)
	case c.Lease != nil:
		return c.Lease.run(client)
	case c.HTTP != nil:
		return c.HTTP.run(client, middleware)
	default:
		return c.GRPC.run(client)
	}
}
