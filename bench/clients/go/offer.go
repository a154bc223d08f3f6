package main

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onceward/onceward/clients/go"
)

// slowEffect is how long the effect of a key with the prefix "slow" takes.
const slowEffect = 15 * time.Second

// errRejected stands for a retryable rejection, for the ways that use no client.
var errRejected = &onceward.NotRun{Outcome: onceward.NoAnswer, RetryAfter: time.Second}

// pace multiplies the rates of an offer, unless it is nil.
var pace atomic.Pointer[float64]

func intervalAt(rate float64) time.Duration {
	if factor := pace.Load(); factor != nil {
		rate *= *factor
	}
	return time.Duration(float64(time.Second) / rate)
}

// offer starts calls on a schedule. bench/overload/offer.ts describes the request and the response.
func offer(run pair, slow int, phases [2][2]int) string {
	results := make([]int32, phases[0][0]+phases[1][0])
	var all sync.WaitGroup
	next, nextDue := 0, time.Now()
	for _, phase := range phases {
		for range phase[0] {
			index, due := next, nextDue
			next, nextDue = index+1, due.Add(intervalAt(float64(phase[1])))
			time.Sleep(time.Until(due))
			all.Go(func() {
				key := nextKey()
				if index < slow {
					key = "slow" + key
				}
				outcome := outcomeOf(run(context.Background(), key))
				results[index] = int32(time.Since(due).Milliseconds())*3 + outcome
			})
		}
	}
	all.Wait()
	var line strings.Builder
	for _, result := range results {
		line.WriteString(strconv.Itoa(int(result)) + " ")
	}
	return line.String()
}

func outcomeOf(err error) int32 {
	var notRun *onceward.NotRun
	switch {
	case err == nil:
		return 0
	case errors.As(err, &notRun) && notRun.RetryAfter > 0:
		return 1
	default:
		return 2
	}
}
