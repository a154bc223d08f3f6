package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardnats"
	"github.com/onceward/onceward/clients/go/oncewardtest"
)

// recorded is a message that notes what happens to it.
type recorded struct {
	untold
	events []string
}

func (m *recorded) note(event string) error {
	m.events = append(m.events, event)
	return nil
}

func (m *recorded) Ack() error                             { return m.note("ack") }
func (m *recorded) Term() error                            { return m.note("term") }
func (m *recorded) NakWithDelay(delay time.Duration) error { return m.note("nak " + delay.String()) }

func TestAMessageOfNATSIsStoredOrDelayedBeforeItWouldBeLost(t *testing.T) {
	park := func(_ context.Context, m *recorded, letter oncewardnats.DeadLetter) error {
		outcome, _, _ := strings.Cut(letter.Headers["onceward-reason"], ":")
		return m.note(outcome + " " + letter.Key)
	}
	broken := func(context.Context, *recorded, oncewardnats.DeadLetter) error { return errBroken }
	wrong := []onceward.Option{onceward.LeaseTime(0)}
	for name, c := range map[string]struct {
		key          string
		err          error
		options      []onceward.Option
		store        func(context.Context, *recorded, oncewardnats.DeadLetter) error
		want, logged string
	}{
		"succeeds":       {key: "k", store: park, want: "ack"},
		"fails for good": {key: "k", err: onceward.Fatal(errBroken), store: park, want: "FAILED k, ack"},
		"invalid key":    {key: strings.Repeat("k", 513), store: park, want: "REFUSED , term"},
		"wrong option":   {key: "k", options: wrong, store: park, want: "nak 5s", logged: "an option is wrong"},
		"names the key":  {key: "m-7", options: wrong, store: park, want: "nak 5s", logged: "key=m-7"},
		"function fails": {store: broken, want: "nak 5s", logged: "the dead-letter function failed"},
	} {
		t.Run(name, func(t *testing.T) {
			client, logged, operation := oncewardtest.New(t), captureLogs(t), keyOf(t)
			for range 2 {
				own := &recorded{}
				message := oncewardnats.WithDeadLetters(own, c.store)
				effect := func(context.Context, *onceward.Attempt) error { return c.err }
				oncewardnats.Handle(t.Context(), client, operation, c.key, message, effect, c.options...)
				equal(t, strings.Join(own.events, ", "), c.want)
			}
			equal(t, logged.count(operation), min(len(c.logged), 1))
			if c.logged != "" {
				equal(t, logged.count(c.logged), 1)
			}
		})
	}
}

func TestNoMessageOfNATSIsLostWhenEveryEffectFailsOnce(t *testing.T) {
	t.Parallel()
	variable(t, "TEST_NATS")
	client, server, ctx := dial(t, onceward.LeaseTime(500*time.Millisecond)), openStream(), t.Context()
	t.Cleanup(server.Conn().Close)
	stream := need(server.CreateStream(ctx, jetstream.StreamConfig{Name: "failing", Subjects: []string{"failing"}}))
	t.Cleanup(func() { _ = server.DeleteStream(context.Background(), "failing") })
	consumer := need(stream.CreateConsumer(ctx, jetstream.ConsumerConfig{AckWait: time.Minute}))
	for number := range 20 {
		need(server.Publish(ctx, "failing", []byte{'a' + byte(number)}))
	}
	parked := map[string]string{}
	park := func(_ context.Context, message jetstream.Msg, letter oncewardnats.DeadLetter) error {
		parked[string(message.Data())] = letter.Reason
		return nil
	}
	effect := func(context.Context, *onceward.Attempt) error { return errors.New("the database is restarting") }
	for len(parked) < 20 {
		message := need(consumer.Next())
		key := keyOf(t) + string(message.Data())
		oncewardnats.Handle(ctx, client, "apply", key, oncewardnats.WithDeadLetters(message, park), effect)
	}
	for _, reason := range parked {
		equal(t, strings.HasPrefix(reason, "UNRESOLVED: "), true)
	}
}

func TestTheDeadLetterFunctionIsRequired(t *testing.T) {
	defer func() { expect(t, fmt.Sprint(recover()), "oncewardnats: WithDeadLetters needs a function") }()
	oncewardnats.WithDeadLetters(untold{}, nil)
}
