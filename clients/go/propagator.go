package onceward

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

// Propagator sends the OpenTelemetry trace context of each call to the sidecar:
//
//	onceward.Dial(ctx, onceward.Propagator(propagation.TraceContext{}))
//
// It accepts any propagation.TextMapPropagator, without a dependency on OpenTelemetry. See also [Traceparent].
func Propagator[Carrier any](propagator interface {
	Inject(context.Context, Carrier)
}) Option {
	if _, fits := any(traceCarrier{}).(Carrier); !fits {
		return func(s *settings) {
			s.faults = append(s.faults, fmt.Errorf("onceward: Propagator needs a TextMapPropagator, got %T", propagator))
		}
	}
	return Traceparent(func(ctx context.Context) string {
		carrier := traceCarrier{}
		propagator.Inject(ctx, any(carrier).(Carrier))
		return carrier["traceparent"]
	})
}

// traceCarrier implements propagation.TextMapCarrier.
type traceCarrier map[string]string

func (c traceCarrier) Get(key string) string { return c[key] }
func (c traceCarrier) Set(key, value string) { c[key] = value }
func (c traceCarrier) Keys() []string        { return slices.Collect(maps.Keys(c)) }
