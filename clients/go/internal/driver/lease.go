package driver

import (
	"context"
	"errors"
	"time"

	"github.com/onceward/onceward/clients/go"
)

type leaseCall struct {
	Resource string
	TTLMs    int  `json:"ttl_ms"`
	WaitMs   *int `json:"wait_ms"`
	Closes   bool
	Effect   effect
}

func (c *leaseCall) run(client *onceward.Client) result {
	returned := ""
	ttl := time.Duration(c.TTLMs) * time.Millisecond
	err := client.WithLease(context.Background(), c.Resource, ttl, func(ctx context.Context, _ onceward.Lease) error {
		if c.Closes {
			_ = client.Close()
		}
		var err error
		returned, err = c.Effect.run(ctx, nil)
		return err
	}, waitOf(c.WaitMs)...)
	told := resultOf(err)
	if errors.Is(err, onceward.ErrLeaseLost) {
		told = result{"error": "lease_lost"}
	}
	told["effect_runs"] = c.Effect.runs
	if err == nil {
		told["returns"] = returned
	}
	return told
}
