package main

import (
	"context"
	"fmt"
	"log"
	"time"
	"unicode/utf8"

	"github.com/onceward/onceward/clients/go"
	"github.com/twmb/franz-go/pkg/kgo"
)

type handler func(context.Context, *onceward.Attempt, *kgo.Record) error

// consume applies each record once and in order. The Kafka client needs kgo.DisableAutoCommit.
func consume(ctx context.Context, client *onceward.Client, kafka *kgo.Client, group string, apply handler) error {
	for ctx.Err() == nil {
		fetches := kafka.PollRecords(ctx, 100)
		fetches.EachError(func(topic string, _ int32, err error) { log.Printf("cannot fetch %s: %v", topic, err) })
		for record := range fetches.RecordsAll() {
			key := fmt.Sprintf("%s/%d/%d/%d", record.Topic, record.Partition, record.Offset, record.Timestamp.UnixMilli())
			headers := map[string]string{"idempotency-key": key}
			for _, header := range record.Headers {
				headers[header.Key] = string(header.Value)
			}
			key, reason := headers["idempotency-key"], "BAD_MESSAGE: the key must have 1 to 512 bytes of UTF-8"
			if key != "" && len(key) <= 512 && utf8.ValidString(key) {
				verdict := onceward.Handle(ctx, client, group+"/"+record.Topic, key,
					func(ctx context.Context, attempt *onceward.Attempt) error { return apply(ctx, attempt, record) },
					onceward.Repeatable(), onceward.RetryFor(onceward.Forever), onceward.MaxAttempts(10),
					onceward.Tombstone(30*24*time.Hour), onceward.Fingerprint(record.Value),
					onceward.Traceparent(func(context.Context) string { return headers["traceparent"] }))
				if verdict.Action == onceward.Later || verdict.Outcome() == onceward.Refused {
					return verdict.Err // Never continue: the next commit would cover this record too.
				}
				if reason = ""; verdict.Action == onceward.Dead || verdict.Outcome() == onceward.Failed {
					reason = fmt.Sprintf("%s: %.1000v", verdict.Outcome(), verdict.Err)
				}
			}
			if reason != "" {
				dead := &kgo.Record{Topic: record.Topic + ".dead", Key: record.Key, Value: record.Value}
				dead.Headers = append(record.Headers, kgo.RecordHeader{Key: "idempotency-key", Value: []byte(key)},
					kgo.RecordHeader{Key: "onceward-reason", Value: []byte(reason)})
				if err := kafka.ProduceSync(ctx, dead).FirstErr(); err != nil {
					return err
				}
			}
			if err := kafka.CommitRecords(ctx, record); err != nil {
				log.Print("cannot commit, so the record will be delivered again and skipped: ", err)
			}
		}
	}
	return ctx.Err()
}
