package driver

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/onceward/onceward/clients/go"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
)

type onceCall struct {
	Operation, Key string
	Repeatable     bool
	Leaves         bool
	Fingerprint    json.RawMessage
	WaitMs         *int    `json:"wait_ms"`
	RetryWindowMs  *int    `json:"retry_window_ms"`
	TombstoneMs    int64   `json:"tombstone_ms"`
	ExactVersion   *uint64 `json:"exact_version"`
	Effect         effect
	Target         *target
}

// target is the scripted response of the effect's target to Ask.
type target struct {
	Happened       bool
	Returns, Fails string
}

func (t *target) ask(context.Context, *onceward.Attempt) (string, bool, error) {
	if t.Fails != "" {
		return "", false, errors.New(t.Fails)
	}
	return t.Returns, t.Happened, nil
}

func (c *onceCall) run(client *onceward.Client) result {
	ctx, leave := context.WithCancel(context.Background())
	defer leave()
	if c.Leaves {
		c.Effect.begins = leave
	}
	returned, err := onceward.Once(ctx, client, c.Operation, c.Key, c.Effect.runForValue, c.options()...)
	told := resultOf(err)
	told["effect_runs"] = c.Effect.runs
	if err == nil {
		told["returns"] = returned
	}
	return told
}

// resultOf describes an error as a scenario's result. The result is empty for nil.
func resultOf(err error) result {
	var notRun *onceward.NotRun
	var notStored *onceward.NotStored
	switch {
	case err == nil:
		return result{}
	case errors.As(err, &notRun):
		pause := notRun.RetryAfter.Milliseconds()
		return result{"error": "not_run", "outcome": notRun.Outcome, "retry_after_ms": pause, "message": err.Error()}
	case errors.As(err, &notStored):
		return result{"error": "not_stored", "outcome": notStored.Outcome}
	default:
		return result{"error": "effect", "text": err.Error()}
	}
}

func (c *onceCall) options() []onceward.Option {
	options := waitOf(c.WaitMs)
	if c.RetryWindowMs != nil {
		options = append(options, onceward.RetryWindow(time.Duration(*c.RetryWindowMs)*time.Millisecond))
	}
	if c.TombstoneMs != 0 {
		options = append(options, onceward.Tombstone(time.Duration(c.TombstoneMs)*time.Millisecond))
	}
	if c.ExactVersion != nil {
		ordering := &oncewardv1.Ordering{Mode: oncewardv1.Ordering_EXACT, Sequence: *c.ExactVersion}
		options = append(options, onceward.Ordered("versions", ordering))
	}
	if c.Repeatable {
		options = append(options, onceward.Repeatable())
	}
	if c.Target != nil {
		options = append(options, onceward.Ask(c.Target.ask))
	}
	var text string
	if json.Unmarshal(c.Fingerprint, &text) == nil && c.Fingerprint[0] == '"' {
		options = append(options, onceward.Fingerprint(text))
	} else if c.Fingerprint != nil {
		options = append(options, onceward.Fingerprint(c.Fingerprint))
	}
	return options
}

func waitOf(ms *int) []onceward.Option {
	if ms == nil {
		return nil
	}
	return []onceward.Option{onceward.Wait(time.Duration(*ms) * time.Millisecond)}
}

type effect struct {
	Returns, Fails, Retryable, Fatal, Checkpoint string
	TakesMs                                      int  `json:"takes_ms"`
	WaitsUntilLost                               bool `json:"waits_until_lost"`
	Receives                                     int
	InList                                       bool `json:"in_list"`
	Unencodable                                  bool

	begins func()
	runs   int
}

func (e *effect) run(ctx context.Context, attempt *onceward.Attempt) (string, error) {
	e.runs++
	if e.begins != nil {
		e.begins()
	}
	time.Sleep(time.Duration(e.TakesMs) * time.Millisecond)
	if e.WaitsUntilLost {
		<-ctx.Done()
	}
	if e.Checkpoint != "" {
		if err := attempt.Checkpoint(ctx, e.Checkpoint, nil); err != nil {
			return "", err
		}
	}
	switch {
	case e.Fails != "":
		return "", errors.New(e.Fails)
	case e.Retryable != "":
		return "", onceward.Retryable(errors.New(e.Retryable))
	case e.Fatal != "":
		return "", onceward.Fatal(errors.New(e.Fatal))
	}
	return e.Returns, nil
}

// runForValue is run for the effects that may return something other than a string.
func (e *effect) runForValue(ctx context.Context, attempt *onceward.Attempt) (any, error) {
	returned, err := e.run(ctx, attempt)
	switch {
	case e.Receives != 0:
		respond := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(e.Receives) }
		server := httptest.NewServer(http.HandlerFunc(respond))
		defer server.Close()
		response, err := server.Client().Get(server.URL)
		if e.InList {
			return []*http.Response{nil, response}, err
		}
		return response, err
	case e.Unencodable:
		return math.Inf(1), nil
	}
	return returned, err
}
