// Kafka-go inserts each order from a Kafka topic into PostgreSQL once and in order, even if this process is killed.
package main

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"log"
	"os"
	"strings"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/onceward/onceward/clients/go"
	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, topic := context.Background(), cmp.Or(os.Getenv("TOPIC"), "orders")
	group := cmp.Or(os.Getenv("GROUP"), topic)
	session, sessionErr := time.ParseDuration(cmp.Or(os.Getenv("SESSION_MS"), "45000") + "ms")
	client, clientErr := onceward.Dial(ctx)
	db, dbErr := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	kafka, kafkaErr := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(cmp.Or(os.Getenv("KAFKA_BROKERS"), "127.0.0.1:9092"), ",")...),
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.SessionTimeout(session), kgo.HeartbeatInterval(session/4),
		kgo.ProducerBatchCompression(kgo.NoCompression()), // Some brokers would reject a compressed dead letter.
		kgo.DisableAutoCommit(), kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err := errors.Join(sessionErr, clientErr, dbErr, kafkaErr); err != nil {
		log.Fatal(err)
	}
	log.Fatal(consume(ctx, client, kafka, group, func(ctx context.Context, a *onceward.Attempt, r *kgo.Record) error {
		var order struct{ ID string }
		if err := json.Unmarshal(r.Value, &order); err != nil {
			return onceward.Fatal(err)
		}
		_, err := onceward.InTx(ctx, a, db, func(ctx context.Context, tx *sql.Tx) (bool, error) {
			_, err := tx.ExecContext(ctx, "INSERT INTO orders (id) VALUES ($1)", order.ID)
			return true, err
		})
		return err
	}))
}
