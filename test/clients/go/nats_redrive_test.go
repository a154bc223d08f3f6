package client_test

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardnats"
)

// natsRecipe returns the two functions of docs/reference/consumers.md.
func natsRecipe(js jetstream.JetStream, deadSubject string) (
	func(context.Context, jetstream.Msg, oncewardnats.DeadLetter) error, func(context.Context, jetstream.Msg) error,
) {
	copyOf := func(message jetstream.Msg, subject, withoutPrefix string) *nats.Msg {
		copied := &nats.Msg{Subject: subject, Data: message.Data(), Header: nats.Header{}}
		for name, values := range message.Headers() {
			if !strings.HasPrefix(strings.ToLower(name), withoutPrefix) {
				copied.Header[name] = values
			}
		}
		return copied
	}
	park := func(ctx context.Context, message jetstream.Msg, letter oncewardnats.DeadLetter) error {
		parked := copyOf(message, deadSubject, "nats-")
		for name, value := range letter.Headers {
			parked.Header.Set(name, value)
		}
		parked.Header.Set("onceward-subject", message.Subject())
		if id := message.Headers().Get("Nats-Msg-Id"); id != "" {
			parked.Header.Set("onceward-message-id", id)
		}
		_, err := js.PublishMsg(ctx, parked)
		return err
	}
	redrive := func(ctx context.Context, parked jetstream.Msg) error {
		message := copyOf(parked, parked.Headers().Get("onceward-subject"), "onceward-")
		stored, err := js.PublishMsg(ctx, message, jetstream.WithMsgID(parked.Headers().Get("onceward-message-id")))
		if err == nil && stored.Duplicate {
			err = errors.New("the stream still remembers this ID: retry after its duplicate window")
		}
		if err != nil {
			return errors.Join(err, parked.NakWithDelay(5*time.Second))
		}
		return parked.DoubleAck(ctx)
	}
	return park, redrive
}

func TestJetStreamKeepsEachDeadLetterAndRedrivesItUnderItsKey(t *testing.T) {
	t.Parallel()
	variable(t, "TEST_NATS")
	for title, operations := range map[string][]string{"one work queue": {"bill"}, "two consumers": {"bill", "ship"}} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			client, js, ctx, name := dial(t), openStream(), t.Context(), rand.Text()
			t.Cleanup(js.Conn().Close)
			subject, deadSubject, deadStream := name+".orders", name+".dead", name
			config := jetstream.StreamConfig{Name: name, Subjects: []string{subject}, Duplicates: time.Hour}
			if len(operations) == 1 {
				config.Subjects, config.Retention = []string{subject, deadSubject}, jetstream.WorkQueuePolicy
			} else {
				deadStream = name + "-dead"
				need(js.CreateStream(ctx, jetstream.StreamConfig{Name: deadStream, Subjects: []string{deadSubject}}))
			}
			need(js.CreateStream(ctx, config))
			open := func(stream, durable, filter string) jetstream.Consumer {
				return need(js.CreateConsumer(ctx, stream, jetstream.ConsumerConfig{Durable: durable, FilterSubject: filter}))
			}
			park, redrive := natsRecipe(js, deadSubject)
			need(js.Publish(ctx, subject, []byte("order"), jetstream.WithMsgID(name), jetstream.WithExpectStream(name)))
			fail := func(context.Context, *onceward.Attempt) error { return onceward.Fatal(errBroken) }
			var consumer jetstream.Consumer
			for _, operation := range operations {
				consumer = open(name, operation, subject)
				message := oncewardnats.WithDeadLetters(need(consumer.Next()), park)
				equal(t, oncewardnats.Handle(ctx, client, operation, name, message, fail).Action, onceward.Ack)
			}
			letters := open(deadStream, "letters", deadSubject)
			for _, operation := range operations {
				parked := need(letters.Next())
				equal(t, parked.Headers().Get("onceward-operation"), operation)
				equal(t, strings.Contains(redrive(ctx, parked).Error(), "duplicate window"), true)
			}
			config.Duplicates = 100 * time.Millisecond
			need(js.UpdateStream(ctx, config))
			must(redrive(ctx, need(letters.Next())))
			again := need(consumer.Next())
			equal(t, again.Headers().Get("Nats-Msg-Id")+string(again.Data()), name+"order")
		})
	}
}
