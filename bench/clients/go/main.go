// Main makes pairs of calls with the client, with unary calls or through the guard. For an input line
// `callers milliseconds`, it runs that many callers in closed loops and prints how many pairs they made.
// bench/overload/offer.ts describes the other requests.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A receipt is what the effects return.
type receipt struct {
	ID       string `json:"id"`
	Currency string `json:"currency"`
	Cents    int64  `json:"cents"`
}

func receiptOf(key string) receipt { return receipt{ID: key, Currency: "EUR", Cents: 1299} }

func isSlow(key string) bool { return strings.HasPrefix(key, "slow") }

func charge(key string) (receipt, error) {
	if isSlow(key) {
		time.Sleep(slowEffect)
	}
	return receiptOf(key), nil
}

// A pair asks whether the effect of a key may run, runs it, and stores what it returned.
type pair func(ctx context.Context, key string) error

func main() {
	way, address := os.Args[1], os.Args[2]
	open := map[string]func(address string) (pair, error){
		"client": openClient, "unary": openUnary, "begins": openBegins, "guard": openGuard,
	}[way]
	run, err := open(address)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("ready")
	requests := make(chan string)
	go readInput(requests)
	for request := range requests {
		var n [5]int
		if count, _ := fmt.Sscan(request, &n[0], &n[1], &n[2], &n[3], &n[4]); count == len(n) {
			fmt.Println(offer(run, n[0], [2][2]int{{n[1], n[2]}, {n[3], n[4]}}))
			continue
		}
		callers, milliseconds := n[0], n[1]
		fmt.Println(burst(run, callers, time.Duration(milliseconds)*time.Millisecond))
	}
}

// readInput applies a new pace immediately, also while a request is running.
func readInput(requests chan<- string) {
	defer close(requests)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var factor float64
		if _, err := fmt.Sscanf(lines.Text(), "pace %g", &factor); err == nil {
			pace.Store(&factor)
		} else {
			requests <- lines.Text()
		}
	}
}

var (
	process = strconv.FormatInt(time.Now().UnixNano(), 36)
	started atomic.Int64
)

func nextKey() string { return process + "-" + strconv.FormatInt(started.Add(1), 10) }

// burst lets so many callers make pairs, one after the other each, and returns how many they made.
func burst(run pair, callers int, duration time.Duration) int64 {
	before := started.Load()
	until := time.Now().Add(duration)
	var all sync.WaitGroup
	for range callers {
		all.Go(func() {
			ctx, leave := context.WithCancel(context.Background())
			defer leave()
			for time.Now().Before(until) {
				if err := run(ctx, nextKey()); err != nil {
					log.Fatal(err)
				}
			}
		})
	}
	all.Wait()
	return started.Load() - before
}
