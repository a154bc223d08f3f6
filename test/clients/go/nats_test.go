package client_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"log"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/oncewardnats"
)

// ackWait is when a message comes again whose consumer gives no sign. Consumers give one every half second.
const ackWait = 2 * time.Second

// event is a message of the test: the next step of an order.
type event struct {
	Order string
	Place uint64
	// Trouble is what its effect does: "slow", "dies once" or "dies".
	Trouble string
}

// consume applies the events of a stream until the process is killed, by itself or by the test.
func consume(stream string) {
	ctx := context.Background()
	client, err := onceward.Dial(ctx, onceward.Repeatable(), onceward.LeaseTime(time.Second))
	must(err)
	db, err := sql.Open("pgx", os.Getenv("CONSUMER_DATABASE"))
	must(err)
	consumer, err := openStream().Consumer(ctx, stream, "shop")
	must(err)
	_, err = consumer.Consume(func(message jetstream.Msg) {
		var next event
		must(json.Unmarshal(message.Data(), &next))
		go apply(ctx, client, db, message, next)
	})
	must(err)
	select {}
}

func apply(ctx context.Context, client *onceward.Client, db *sql.DB, message jetstream.Msg, next event) {
	options := []onceward.Option{onceward.InOrder(next.Order, next.Place)}
	if next.Trouble == "dies" {
		options = []onceward.Option{onceward.MaxAttempts(2)}
	}
	write := func(ctx context.Context, attempt *onceward.Attempt) error {
		_, err := onceward.InTx(ctx, attempt, db, func(ctx context.Context, tx *sql.Tx) (int, error) {
			_, err := tx.ExecContext(ctx, `INSERT INTO applied (event) VALUES ($1)`, string(message.Data()))
			switch {
			case next.Trouble == "slow":
				time.Sleep(2 * ackWait)
			case next.Trouble == "dies", next.Trouble == "dies once" && attempt.Number == 1:
				_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			}
			return 0, err
		})
		return err
	}
	key := message.Headers().Get("Event")
	park := func(ctx context.Context, message jetstream.Msg, _ oncewardnats.DeadLetter) error {
		_, err := db.ExecContext(ctx, `INSERT INTO dead (event) VALUES ($1)`, string(message.Data()))
		return err
	}
	oncewardnats.Handle(ctx, client, "apply", key, oncewardnats.WithDeadLetters(message, park), write, options...)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func openStream() jetstream.JetStream {
	conn, err := nats.Connect(os.Getenv("TEST_NATS"))
	must(err)
	stream, err := jetstream.New(conn)
	must(err)
	return stream
}

func TestEventsOfJetStreamAreAppliedOnceAndInOrderWhateverDies(t *testing.T) {
	t.Parallel()
	variable(t, "TEST_NATS")
	source, ctx := postgres(t), t.Context()
	db := open(t, "pgx", source)
	_, err := db.Exec(`DROP TABLE IF EXISTS applied, dead;
		CREATE TABLE applied (number SERIAL, event TEXT); CREATE TABLE dead (event TEXT)`)
	if err != nil {
		t.Fatal(err)
	}
	server := openStream()
	t.Cleanup(server.Conn().Close)
	stream, err := server.CreateStream(ctx, jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.DeleteStream(context.Background(), "orders") })
	shop := jetstream.ConsumerConfig{Durable: "shop", AckPolicy: jetstream.AckExplicitPolicy, AckWait: ackWait}
	consumer, err := stream.CreateConsumer(ctx, shop)
	if err != nil {
		t.Fatal(err)
	}
	one, two := keyOf(t)+" 1", keyOf(t)+" 2"
	want := map[string][]event{
		one: {{one, 1, ""}, {one, 2, "dies once"}, {one, 3, ""}},
		two: {{two, 1, ""}, {two, 2, "slow"}, {two, 3, ""}},
	}
	poison := event{Order: keyOf(t), Trouble: "dies"}
	late := append(slices.Concat(want[one], want[two]), poison)
	slices.Reverse(late)
	for _, next := range append(late, late...) { // Each event is published twice, and out of order.
		publish(t, server, next)
	}
	for range 2 {
		keepConsuming(t, source)
	}
	eventually(t, "the end of all messages", func() bool {
		info, err := consumer.Info(ctx)
		return err == nil && info.NumPending == 0 && info.NumAckPending == 0
	})
	got := map[string][]event{}
	for _, next := range eventsIn(t, db, `SELECT event FROM applied ORDER BY number`) {
		got[next.Order] = append(got[next.Order], next)
	}
	if !slices.Equal(got[one], want[one]) || !slices.Equal(got[two], want[two]) || len(got) != len(want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if dead := eventsIn(t, db, `SELECT DISTINCT event FROM dead`); !slices.Equal(dead, []event{poison}) {
		t.Errorf("the dead are %v, want %v", dead, poison)
	}
}

func TestAMessageDoesNotComeAgainWhileItsEffectRuns(t *testing.T) {
	t.Parallel()
	variable(t, "TEST_NATS")
	client, server, ctx := dial(t), openStream(), t.Context()
	t.Cleanup(server.Conn().Close)
	stream, err := server.CreateStream(ctx, jetstream.StreamConfig{Name: "slow", Subjects: []string{"slow"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.DeleteStream(context.Background(), "slow") })
	consumer, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{AckWait: ackWait})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := server.Publish(ctx, "slow", nil); err != nil {
		t.Fatal(err)
	}
	message, err := consumer.Next()
	if err != nil {
		t.Fatal(err)
	}
	delivery := oncewardnats.WithDeadLetters(message, discard)
	verdict := oncewardnats.Handle(ctx, client, "apply", keyOf(t), delivery, func(context.Context, attempt) error {
		if again, err := consumer.Next(jetstream.FetchMaxWait(2 * ackWait)); err == nil {
			t.Errorf("%s came again", again.Subject())
		}
		return nil
	})
	if verdict.Action != onceward.Ack || verdict.Err != nil {
		t.Errorf("got %+v", verdict)
	}
}

func publish(t *testing.T, server jetstream.JetStream, next event) {
	t.Helper()
	data, err := json.Marshal(next)
	if err != nil {
		t.Fatal(err)
	}
	message := &nats.Msg{Subject: "orders", Data: data, Header: nats.Header{"Event": {string(data)}}}
	if _, err := server.PublishMsg(t.Context(), message); err != nil {
		t.Fatal(err)
	}
}

// keepConsuming starts a consumer, and another one whenever it has died, until the test ends.
func keepConsuming(t *testing.T, source string) {
	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for ctx.Err() == nil {
			consumer := exec.CommandContext(ctx, os.Args[0])
			consumer.Env = append(os.Environ(), "CONSUMER_STREAM=orders", "CONSUMER_DATABASE="+source)
			consumer.Stderr = t.Output()
			_ = consumer.Run()
		}
	}()
	t.Cleanup(func() {
		stop()
		<-stopped
	})
}

func eventsIn(t *testing.T, db *sql.DB, query string) []event {
	t.Helper()
	rows, err := db.Query(query)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	var found []event
	for rows.Next() {
		var text string
		var next event
		if err := rows.Scan(&text); err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal([]byte(text), &next); err != nil {
			t.Fatal(err)
		}
		found = append(found, next)
	}
	return found
}
