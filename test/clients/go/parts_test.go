package client_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
	"github.com/onceward/onceward/clients/go/oncewardtest"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
	"golang.org/x/sync/errgroup"
)

var errSoldOut = errors.New("sold out")

type attempt = *onceward.Attempt

// slowProvider never finishes its first response. It closes received when the caller is waiting for the headers, or at
// /body for the body.
type slowProvider struct {
	*shop
	received chan struct{}
}

func openSlowProvider(t *testing.T) *slowProvider {
	p := &slowProvider{received: make(chan struct{})}
	p.shop = serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p.charges.Add(1) > 1 {
			return
		}
		if r.URL.Path == "/body" {
			w.(http.Flusher).Flush()
		} else {
			close(p.received)
		}
		<-r.Context().Done()
	}))
	return p
}

func (p *slowProvider) request(ctx context.Context, method, path string) error {
	response, err := p.Client().Do(need(http.NewRequestWithContext(ctx, method, p.URL+path, nil)))
	if err != nil {
		return fmt.Errorf("charge: %w", err)
	}
	defer response.Body.Close()
	if path == "/body" && p.charges.Load() == 1 {
		close(p.received)
	}
	_, err = io.ReadAll(response.Body)
	return err
}

func stateOf(t *testing.T, operation, key string) oncewardv1.Record_State {
	request := &oncewardv1.GetRequest{Address: &oncewardv1.RecordAddress{Operation: operation, Key: key}}
	return need(oncewardv1.NewIdempotencyServiceClient(connect(t)).Get(t.Context(), request)).Record.GetState()
}

func TestAChargeThatASiblingInterruptsIsUnknown(t *testing.T) {
	failures := map[string]func(context.Context, *sql.Tx) error{
		"database error": func(ctx context.Context, tx *sql.Tx) error { return errorOf(tx.ExecContext(ctx, "SELECT 1 / 0")) },
		"Retryable":      func(context.Context, *sql.Tx) error { return onceward.RetryableAfter(errBroken, time.Millisecond) },
		"Fatal":          func(context.Context, *sql.Tx) error { return onceward.Fatal(errSoldOut) },
	}
	for name, fail := range failures {
		for _, way := range []string{"Once /", "Once /body", "Handle /"} {
			t.Run(name+" "+way, func(t *testing.T) {
				l, client, provider := postgresLedger(t), dial(t, onceward.Wait(0)), openSlowProvider(t)
				caller, path, _ := strings.Cut(way, " ")
				var key string
				charge := func(ctx context.Context) error {
					post := func(ctx context.Context, _ attempt) error { return provider.request(ctx, "POST", path) }
					if caller == "Handle" {
						return onceward.Handle(ctx, client, "charge", key, post).Err
					}
					return errorOf(onceward.Once(ctx, client, "charge", key,
						func(ctx context.Context, a attempt) (int, error) { return 1, post(ctx, a) }))
				}
				var charged error
				_, _ = call(t, client, func(ctx context.Context, a attempt) (int, error) {
					key = a.DownstreamKey("charge")
					group, ctx := errgroup.WithContext(ctx)
					group.Go(func() error {
						return errorOf(onceward.InTx(ctx, a, l.DB, func(ctx context.Context, tx *sql.Tx) (string, error) {
							<-provider.received
							return need(l.pay(ctx, tx)), fail(ctx, tx)
						}))
					})
					group.Go(func() error {
						charged = charge(ctx)
						return charged
					})
					return 1, group.Wait()
				}, onceward.Repeatable())
				equal(t, onceward.Verdict{Err: charged}.Outcome(), onceward.Unknown)
				equal(t, onceward.IsFatal(charged), false)
				equal(t, stateOf(t, "charge", key), oncewardv1.Record_IN_PROGRESS)
				equal(t, outcomeOf(charge(t.Context())), onceward.InProgress)
				equal(t, provider.charges.Load(), 1)
				equal(t, l.rows(), 0)
			})
		}
	}
}

func TestASiblingsOwnMarkLeavesAChargeUnknown(t *testing.T) {
	for _, way := range []string{"sibling POST /body", "sibling GET /", "caller GET /body"} {
		t.Run(way, func(t *testing.T) {
			client, provider, words, key := dial(t), openSlowProvider(t), strings.Fields(way), ""
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			_, _ = onceward.Once(ctx, client, "pay", keyOf(t), func(ctx context.Context, a attempt) (int, error) {
				key = a.DownstreamKey("charge")
				group, ctx := errgroup.WithContext(ctx)
				group.Go(func() error {
					<-provider.received
					busy := onceward.Retryable(errors.New("the warehouse is busy"))
					if words[0] == "caller" {
						cancel(busy)
					}
					return busy
				})
				group.Go(func() error {
					return errorOf(onceward.Once(ctx, client, "charge", key, func(ctx context.Context, _ attempt) (int, error) {
						return 1, provider.request(ctx, words[1], words[2])
					}))
				})
				return 1, group.Wait()
			}, onceward.Repeatable())
			equal(t, stateOf(t, "charge", key), oncewardv1.Record_IN_PROGRESS)
		})
	}
}

func TestTheCauseOfTheContextFreesNoKey(t *testing.T) {
	for way, state := range map[string]oncewardv1.Record_State{
		"before the request": oncewardv1.Record_IN_PROGRESS, "marked again": oncewardv1.Record_RETRYABLE,
		"GET": oncewardv1.Record_IN_PROGRESS, "POST": oncewardv1.Record_IN_PROGRESS,
		"inner call": oncewardv1.Record_IN_PROGRESS,
	} {
		t.Run(way, func(t *testing.T) {
			client, provider, logged := dial(t), openSlowProvider(t), captureLogs(t)
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			shutdown := onceward.Retryable(errors.New("shutting down"))
			_, _ = onceward.Once(ctx, client, "pay", keyOf(t), func(ctx context.Context, _ attempt) (int, error) {
				if way == "GET" || way == "POST" {
					go func() {
						<-provider.received
						cancel(shutdown)
					}()
					return 0, provider.request(ctx, way, "/")
				}
				cancel(shutdown)
				switch way {
				case "inner call":
					return onceward.Once(ctx, client, "mail", keyOf(t), returning(1))
				case "marked again":
					return 0, onceward.Retryable(context.Cause(ctx))
				}
				return 0, context.Cause(ctx)
			})
			equal(t, recordOf(t).GetState(), state)
			equal(t, logged.count("WARN"), 0)
		})
	}
}

func TestAnInnerCallOnAWorkerDoesNotDecideTheEffect(t *testing.T) {
	client, charges, failed := dial(t), 0, make(chan error)
	checkout := func(_ context.Context, a attempt) (int, error) {
		charges++
		key := a.DownstreamKey("mail")
		go func() {
			failed <- errorOf(onceward.Once(t.Context(), client, "mail", key,
				func(context.Context, attempt) (int, error) { return 0, onceward.Fatal(errBroken) }))
		}()
		return 0, <-failed
	}
	equal(t, onceward.IsFatal(errorOf(call(t, client, checkout))), false)
	equal(t, outcomeOf(errorOf(call(t, client, checkout))), onceward.InProgress)
	equal(t, charges, 1)
}

func TestOnlyTheLatestErrorOfAnInnerCallCounts(t *testing.T) {
	client, isBusy := dial(t), true
	var s *shop
	s = serve(t, oncewardhttp.IdempotencyKey(client, oneUser, oncewardhttp.With(onceward.Repeatable()))(
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			s.charges.Add(1)
			key := onceward.AttemptFrom(r.Context()).DownstreamKey("charge")
			charge := func(mark func(error) error) error {
				return errorOf(onceward.Once(r.Context(), client, "charge", key,
					func(context.Context, attempt) (int, error) { return 0, mark(errBroken) }))
			}
			_ = charge(func(err error) error { return onceward.RetryableAfter(err, time.Hour) })
			if isBusy {
				w.WriteHeader(http.StatusConflict)
				return
			}
			equal(t, outcomeOf(charge(nil)), onceward.BackingOff)
			forget(t, "charge", key) // Ends the backoff.
			equal(t, onceward.IsFatal(charge(onceward.Fatal)), true)
			equal(t, onceward.IsFatal(charge(nil)), true)
			w.WriteHeader(http.StatusPaymentRequired)
		})))
	s.expectRetry(t, "/busy", "409 ", runsAgain)
	isBusy = false
	s.expectRetry(t, "/declined", "402 ", isReplayed)
}

func (l ledger) sellOut(ctx context.Context, a attempt) error {
	return errorOf(onceward.InTx(ctx, a, l.DB, func(ctx context.Context, tx *sql.Tx) (string, error) {
		return need(l.pay(ctx, tx)), onceward.Fatal(fmt.Errorf("reserve: %w", errSoldOut))
	}))
}

func TestARetryLoopGetsTheSameFatalAgain(t *testing.T) {
	l := postgresLedger(t)
	_, err := call(t, dial(t), func(ctx context.Context, a attempt) (int, error) {
		first := l.sellOut(ctx, a)
		equal(t, onceward.IsFatal(first), true)
		equal(t, l.sellOut(ctx, a), first)
		return 0, l.sellOut(ctx, a)
	}, onceward.Repeatable())
	equal(t, errors.Is(err, errSoldOut), true)
	equal(t, recordOf(t).GetState(), oncewardv1.Record_FAILED)
	equal(t, l.rows(), 0)
}

func TestARefundThatDependsOnASentinelSurvivesARetry(t *testing.T) {
	l, client, charges, refunds := postgresLedger(t), dial(t), 0, 0
	checkout := func(ctx context.Context, a attempt) (int, error) {
		need(onceward.Once(ctx, client, "charge", a.DownstreamKey("charge"), func(context.Context, attempt) (int, error) {
			charges++
			return 1, nil
		}))
		err := l.sellOut(ctx, a)
		equal(t, errors.Is(err, errors.New("sold")) || errors.Is(err, errBroken), false)
		if errors.Is(err, errSoldOut) {
			if a.Number == 1 {
				return 0, errProvider
			}
			refunds++
		}
		return 0, err
	}
	for range 3 {
		_, _ = call(t, client, checkout, onceward.Repeatable())
	}
	equal(t, [3]int{charges, refunds, l.rows()}, [3]int{1, 1, 0})
}

func TestAFatalWarnsIfARetryWillNotMatchItsSentinel(t *testing.T) {
	inSentence := fmt.Errorf("%w for sku 17", errSoldOut)
	for name, given := range map[string]struct {
		failure           error
		matches, warnings int
	}{
		"bare":                  {errSoldOut, 2, 0},
		"between colons":        {fmt.Errorf("reserve: %w: sku 17", errSoldOut), 2, 0},
		"joined":                {errors.Join(errBroken, errSoldOut), 2, 0},
		"not wrapped":           {fmt.Errorf("%v for sku 17", errSoldOut), 0, 0},
		"in a sentence":         {inSentence, 1, 1},
		"joined, in a sentence": {errors.Join(errBroken, inSentence), 1, 1},
		"in parentheses":        {fmt.Errorf("%w (%w)", errBroken, errSoldOut), 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			l, client, logged, matches := postgresLedger(t), dial(t), captureLogs(t), 0
			reserve := func(context.Context, *sql.Tx) (int, error) { return 0, onceward.Fatal(given.failure) }
			for range 2 {
				_, _ = call(t, client, func(ctx context.Context, a attempt) (int, error) {
					if errors.Is(errorOf(onceward.InTx(ctx, a, l.DB, reserve)), errSoldOut) {
						matches++
					}
					return 0, errProvider
				}, onceward.Repeatable())
				equal(t, logged.count("errors.Is will not match"), given.warnings)
			}
			equal(t, matches, given.matches)
		})
	}
}

func TestACallerThatRefundsOnASentinelRefundsOnce(t *testing.T) {
	for _, way := range []string{"expired record", "lost Complete"} {
		t.Run(way, func(t *testing.T) {
			l, client, refunds, runs := postgresLedger(t), dial(t), 0, 0
			if way == "lost Complete" {
				client = oncewardtest.New(t)
				oncewardtest.CrashAfterEffect(client, "pay")
			}
			for range 2 {
				_, err := call(t, client, func(ctx context.Context, a attempt) (int, error) {
					runs++
					return 0, l.sellOut(ctx, a)
				}, onceward.Repeatable())
				if errors.Is(err, errSoldOut) {
					refunds++
				}
				if way == "expired record" {
					forget(t, "pay", keyOf(t))
				}
			}
			equal(t, [2]int{runs, refunds}, [2]int{2, 1})
		})
	}
}

func TestAnOuterCallIsUnknownWhileTheRowOfAnInnerCallIsUncommitted(t *testing.T) {
	for way, state := range map[string]oncewardv1.Record_State{
		"open": oncewardv1.Record_IN_PROGRESS, "open, and the error is caught": oncewardv1.Record_IN_PROGRESS,
		"committed inside": oncewardv1.Record_SUCCEEDED,
	} {
		t.Run(way, func(t *testing.T) {
			l, client := postgresLedger(t), dial(t)
			tx := need(l.Begin())
			defer tx.Rollback()
			middle := func(ctx context.Context, a attempt) (string, error) {
				need(onceward.Once(ctx, client, "order", a.DownstreamKey("order"), l.onceIn(tx)))
				if way == "open, and the error is caught" {
					return "", errBroken
				}
				return "", nil
			}
			need(call(t, client, func(ctx context.Context, a attempt) (int, error) {
				_, _ = onceward.Once(ctx, client, "middle", a.DownstreamKey(), middle)
				if way == "committed inside" {
					return 1, tx.Commit()
				}
				return 1, nil
			}))
			equal(t, recordOf(t).GetState(), state)
		})
	}
}

func TestOnceWaitsForARunningTransaction(t *testing.T) {
	for failure, state := range map[error]oncewardv1.Record_State{
		nil: oncewardv1.Record_SUCCEEDED, errBroken: oncewardv1.Record_IN_PROGRESS,
		onceward.Retryable(errBroken): oncewardv1.Record_IN_PROGRESS,
	} {
		t.Run(fmt.Sprintf("%T", failure), func(t *testing.T) {
			l, started := postgresLedger(t), make(chan struct{})
			_, err := call(t, dial(t), func(ctx context.Context, a attempt) (int, error) {
				go onceward.InTx(ctx, a, l.DB, func(ctx context.Context, tx *sql.Tx) (string, error) {
					close(started)
					time.Sleep(300 * time.Millisecond)
					return need(l.pay(ctx, tx)), failure
				})
				<-started
				return 1, nil
			})
			equal(t, errors.Is(err, failure), true)
			equal(t, recordOf(t).GetState(), state)
			equal(t, l.rows() == 1, failure == nil)
		})
	}
}

func TestAConstantRetryableFreesEveryKey(t *testing.T) {
	l, client, busy := postgresLedger(t), dial(t), onceward.Retryable(errBroken)
	_, _ = call(t, client, func(ctx context.Context, a attempt) (int, error) {
		_, _ = onceward.InTx(ctx, a, l.DB, func(context.Context, *sql.Tx) (int, error) { return 0, busy })
		for _, key := range []string{a.DownstreamKey("a"), a.DownstreamKey("b")} {
			_, _ = onceward.Once(ctx, client, "mail", key, func(context.Context, attempt) (int, error) { return 0, busy })
			equal(t, stateOf(t, "mail", key), oncewardv1.Record_RETRYABLE)
		}
		return 0, busy
	})
	equal(t, recordOf(t).GetState(), oncewardv1.Record_RETRYABLE)
}

func TestAnEnclosingEffectsRetryableFreesNoKey(t *testing.T) {
	client := dial(t)
	_, _ = call(t, client, func(ctx context.Context, a attempt) (int, error) {
		stock, key := onceward.Retryable(errBroken), a.DownstreamKey("charge")
		_, _ = onceward.Once(ctx, client, "charge", key, func(context.Context, attempt) (int, error) { return 0, stock })
		equal(t, stateOf(t, "charge", key), oncewardv1.Record_IN_PROGRESS)
		return 0, stock
	})
	equal(t, recordOf(t).GetState(), oncewardv1.Record_RETRYABLE)
}

func TestASharedRetryableFreesOnlyTheFirstKey(t *testing.T) {
	client := dial(t)
	var shared error
	run := func(operation string, effect func() error) oncewardv1.Record_State {
		_, _ = onceward.Once(t.Context(), client, operation, keyOf(t),
			func(context.Context, attempt) (int, error) { return 0, effect() })
		return stateOf(t, operation, keyOf(t))
	}
	equal(t, run("concurrent", func() error {
		equal(t, run("first", func() error {
			shared = onceward.Retryable(errBroken)
			return shared
		}), oncewardv1.Record_RETRYABLE)
		return shared
	}), oncewardv1.Record_IN_PROGRESS)
	equal(t, run("later", func() error { return shared }), oncewardv1.Record_IN_PROGRESS)
	equal(t, run("marked-again", func() error { return onceward.Retryable(shared) }), oncewardv1.Record_RETRYABLE)

	run("unrelated", func() error {
		constant := onceward.Retryable(errBroken)
		for _, operation := range []string{"a", "b"} {
			equal(t, run(operation, func() error { return constant }), oncewardv1.Record_RETRYABLE)
		}
		return nil
	})
}

func TestAJobAfterItsAttemptIsAnInnerCallOnlyWithADownstreamKey(t *testing.T) {
	client := dial(t, onceward.Repeatable())
	isRepeatable := func(ctx context.Context, key string) bool {
		return need(onceward.Once(ctx, client, "job", key,
			func(_ context.Context, a attempt) (bool, error) { return a.IsRepeatable(), nil }))
	}
	var job context.Context
	keep := func(ctx context.Context, a attempt) (string, error) {
		job = context.WithoutCancel(ctx)
		return a.DownstreamKey("early"), nil
	}
	early := need(call(t, client, func(ctx context.Context, _ attempt) (string, error) {
		key, err := onceward.Once(ctx, client, "middle", keyOf(t), keep)
		equal(t, isRepeatable(job, keyOf(t)+"running"), false)
		return key, err
	}))
	equal(t, isRepeatable(job, keyOf(t)), true)
	equal(t, isRepeatable(job, early), false)
	equal(t, isRepeatable(job, onceward.AttemptFrom(job).DownstreamKey("late")), false)
}

func TestATransactionDoesNotCommitAReceivedErrorResponse(t *testing.T) {
	type wrapped struct {
		Response *http.Response `json:"-"`
	}
	for _, way := range []string{"InTx", "OnceIn"} {
		t.Run(way, func(t *testing.T) {
			l, client := postgresLedger(t), dial(t, onceward.Repeatable())
			pay := func(ctx context.Context, tx *sql.Tx) (wrapped, error) {
				return wrapped{responseWith(t, 503)}, l.write(ctx, tx)
			}
			_, err := call(t, client, func(ctx context.Context, a attempt) (wrapped, error) {
				if way == "InTx" {
					return onceward.InTx(ctx, a, l.DB, pay)
				}
				tx := need(l.Begin())
				defer tx.Rollback()
				value, err := onceward.OnceIn(ctx, a, tx, func(ctx context.Context) (wrapped, error) { return pay(ctx, tx) })
				if err != nil {
					return value, err
				}
				return value, tx.Commit()
			})
			expect(t, err.Error(), "onceward: the effect returned an HTTP response with status 503")
			equal(t, l.rows(), 0)
		})
	}
}

func TestOnlyAReceivedErrorResponseIsNoResult(t *testing.T) {
	type wrapped struct {
		Response *http.Response `json:"-"`
	}
	for name, response := range map[string]*http.Response{
		"received": responseWith(t, 403), "built": {StatusCode: 403}, "success": responseWith(t, 201), "none": nil,
	} {
		t.Run(name, func(t *testing.T) {
			_, err := call(t, dial(t), returning(wrapped{response}))
			equal(t, err != nil, name == "received")
			equal(t, recordOf(t).GetState() == oncewardv1.Record_SUCCEEDED, name != "received")
		})
	}
}

func TestAMarkOfOnePartDoesNotDecideTheEffect(t *testing.T) {
	l := postgresLedger(t)
	retryable, fatal := onceward.Retryable(errBroken), onceward.Fatal(errBroken)
	broken := func(ctx context.Context, a attempt) error {
		return errorOf(onceward.InTx(ctx, a, l.DB, func(context.Context, *sql.Tx) (int, error) { return 0, errBroken }))
	}
	// start begins a part, and returns a function that lets it end and waits for it.
	start := func(part func(block func() (int, error))) (await func()) {
		started, released, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
		go func() {
			defer close(ended)
			part(func() (int, error) {
				close(started)
				<-released
				return 1, nil
			})
		}()
		<-started
		return func() {
			close(released)
			<-ended
		}
	}
	const unfinished = "was running"
	states := map[string]oncewardv1.Record_State{
		"retryable": oncewardv1.Record_RETRYABLE, "failed": oncewardv1.Record_FAILED, "done": oncewardv1.Record_SUCCEEDED,
		"held": oncewardv1.Record_IN_PROGRESS, "unknown": oncewardv1.Record_UNKNOWN,
	}
	for _, each := range [][3]string{
		{"the outer InTx", "", "held"}, {"the outer InTx, repeatable", "", "unknown"},
		{"a Fatal of the outer InTx", "", "held"}, {"a join in InTx", "", "held"},
		{"two %w with a timeout", "", "held"}, {"one %w", "", "retryable"}, {"an awaited InTx", "", "done"},
		{"a running call", unfinished, "failed"}, {"a running call, Retryable", "", "retryable"},
		{"a mixed join", "", "held"}, {"a join with a plain error", "", "held"},
		{"a unanimous join", "", "retryable"}, {"a marked join", "", "retryable"}, {"two %w", "", "held"},
	} {
		name, warning, state := each[0], each[1], states[each[2]]
		t.Run(name, func(t *testing.T) {
			client, logged := dial(t), captureLogs(t)
			var options options
			if strings.HasSuffix(name, "repeatable") {
				options = append(options, onceward.Repeatable())
			}
			var outer attempt
			effect := func(ctx context.Context, a attempt) (int, error) {
				ctx = context.WithoutCancel(ctx)
				inTx := func(block func() (int, error)) {
					need(onceward.InTx(ctx, a, l.DB, func(context.Context, *sql.Tx) (int, error) { return block() }))
				}
				inner := func(block func() (int, error)) {
					need(onceward.Once(ctx, client, "mail", keyOf(t), func(context.Context, attempt) (int, error) { return block() }))
				}
				switch name {
				case "the outer InTx", "the outer InTx, repeatable":
					return 0, broken(ctx, outer)
				case "a Fatal of the outer InTx":
					return 0, l.sellOut(ctx, outer)
				case "a join in InTx":
					return onceward.InTx(ctx, a, l.DB,
						func(context.Context, *sql.Tx) (int, error) { return 0, errors.Join(errProvider, fatal) })
				case "an awaited InTx":
					start(inTx)()
				case "a running call":
					t.Cleanup(start(inner))
					return 0, fatal
				case "a running call, Retryable":
					t.Cleanup(start(inner))
					return 0, retryable
				}
				return 0, map[string]error{
					"a mixed join": errors.Join(retryable, fatal), "a join with a plain error": errors.Join(errBroken, fatal),
					"a unanimous join": errors.Join(retryable, nil, retryable), "two %w": fmt.Errorf("%w: %w", errSoldOut, retryable),
					"two %w with a timeout": fmt.Errorf("%w: %w", context.DeadlineExceeded, retryable),
					"one %w":                fmt.Errorf("mail: %w", retryable),
					"a marked join":         onceward.Retryable(errors.Join(errBroken, fatal)),
				}[name]
			}
			need(onceward.Once(t.Context(), client, "checkout", keyOf(t), func(ctx context.Context, a attempt) (int, error) {
				outer = a
				_, _ = onceward.Once(ctx, client, "pay", keyOf(t), effect, options...)
				return 1, nil
			}, onceward.Repeatable()))
			equal(t, recordOf(t).GetState(), state)
			if equal(t, logged.count("WARN") == 1, warning != ""); warning != "" {
				equal(t, logged.count(warning), 1)
			}
		})
	}
}
