// Package onceward uses a sidecar to run an effect once, however often it is requested.
//
//	client, err := onceward.Dial(ctx)
//	receipt, err := onceward.Once(ctx, client, "charge", order.ID, charge)
//
// Use [Once] for requests, [Handle] for queue messages, [Step] for workflows, and [Client.WithLease] for jobs that must
// run in one process at a time.
package onceward
