package main

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/onceward/onceward/clients/go"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	keyHeader = "idempotency-key"
	// applyTimeout limits each attempt, which a shutdown does not interrupt. Keep it below your grace period.
	applyTimeout = 25 * time.Second
)

type handler func(context.Context, *onceward.Attempt, *kgo.Record) error

// consume applies each record once and in order. The Kafka client needs kgo.DisableAutoCommit, and with
// kgo.KeepControlRecords the marker that ends a producer's transaction leaves no lag.
func consume(ctx context.Context, client *onceward.Client, kafka *kgo.Client, group string, apply handler) error {
	for ctx.Err() == nil {
		fetches := kafka.PollRecords(ctx, 100)
		for _, failed := range fetches.Errors() {
			if errors.Is(failed.Err, kerr.UnknownTopicID) {
				return fmt.Errorf("the topic %s was deleted or re-created: restart the consumer", failed.Topic)
			}
			log.Printf("cannot fetch %s: %v", failed.Topic, failed.Err)
		}
		topicIDs := map[string][16]byte{}
		fetches.EachTopic(func(topic kgo.FetchTopic) { topicIDs[topic.Topic] = topic.TopicID })
		for record := range fetches.RecordsAll() {
			if !record.Attrs.IsControl() {
				if err := process(ctx, client, kafka, group+"/"+record.Topic, record, apply); err != nil {
					return err // Never continue: the next commit would cover this record too.
				}
			}
			if err := commit(ctx, kafka, record, topicIDs[record.Topic]); err != nil {
				log.Print("cannot commit; if the record is delivered again, it is skipped: ", err)
			}
		}
	}
	return ctx.Err()
}

// commit first checks that the record's topic has not been re-created. Before Kafka 4.2, the new topic would accept
// the old offset, and its first records would be skipped. That can still happen between the check and the commit, and
// before Kafka 3.1, whose fetches have no topic ID.
func commit(ctx context.Context, kafka *kgo.Client, record *kgo.Record, topicID [16]byte) error {
	if topicID != [16]byte{} {
		request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &record.Topic}}}
		response, err := request.RequestWith(ctx, kafka)
		if err != nil {
			return err
		}
		for _, topic := range response.Topics {
			if topic.TopicID != topicID {
				return cmp.Or[error](kerr.ErrorForCode(topic.ErrorCode), kerr.UnknownTopicID)
			}
		}
	}
	return kafka.CommitRecords(ctx, record)
}

// process applies or dead-letters a record.
func process(
	ctx context.Context, client *onceward.Client, kafka *kgo.Client, operation string, record *kgo.Record, apply handler,
) error {
	headers := map[string]string{}
	for _, header := range record.Headers {
		headers[header.Key] = string(header.Value)
	}
	key, err := keyOf(ctx, client, operation, record, headers)
	if err != nil {
		return err
	}
	reason, recordKey := "BAD_MESSAGE: the key must have 1 to 512 bytes", ""
	if key != "" && len(key) <= 512 {
		effect := func(ctx context.Context, attempt *onceward.Attempt) error {
			ctx, cancel := context.WithTimeout(ctx, applyTimeout)
			defer cancel()
			return apply(ctx, attempt, record)
		}
		verdict := onceward.Handle(ctx, client, operation, key, effect, onceward.Detached(),
			onceward.Repeatable(), onceward.RetryWindow(0), // The effect row makes a late retry safe.
			onceward.RetryFor(onceward.Forever), onceward.MaxAttempts(10),
			onceward.Tombstone(30*24*time.Hour), onceward.Fingerprint(record.Value),
			onceward.Traceparent(func(context.Context) string { return headers["traceparent"] }))
		if verdict.Action == onceward.Later || verdict.Outcome() == onceward.Refused {
			return verdict.Err
		}
		if verdict.Action == onceward.Ack && verdict.Outcome() != onceward.Failed {
			return nil
		}
		reason, recordKey = fmt.Sprintf("%s: %.1000v", verdict.Outcome(), verdict.Err), key
	}
	added := map[string]string{
		"onceward-reason": reason, "onceward-origin": originOf(record, headers),
		"onceward-key": recordKey, "onceward-operation": operation,
	}
	// The producer's header stays in any spelling, because another group may read it.
	if _, found := headers[keyHeader]; !found {
		added[keyHeader] = key
	}
	dead := &kgo.Record{Topic: record.Topic + ".dead", Key: record.Key, Value: record.Value}
	dead.Headers = slices.DeleteFunc(record.Headers, func(header kgo.RecordHeader) bool {
		_, isReplaced := added[header.Key]
		return isReplaced
	})
	for name, text := range added {
		if text != "" {
			dead.Headers = append(dead.Headers, kgo.RecordHeader{Key: name, Value: []byte(text)})
		}
	}
	return kafka.ProduceSync(ctx, dead).FirstErr()
}

// keyOf returns the producer's id, or else the record's position.
func keyOf(
	ctx context.Context, client *onceward.Client, operation string, record *kgo.Record, headers map[string]string,
) (string, error) {
	key, found := headers[keyHeader]
	if !found {
		position := fmt.Sprintf("%s/%d/%d/%d", record.Topic, record.Partition, record.Offset, record.Timestamp.UnixMilli())
		for _, header := range record.Headers {
			if strings.EqualFold(header.Key, keyHeader) {
				key = string(header.Value)
			}
		}
		if key == "" {
			return position, nil
		}
		// The recipe of release 0.1.0 ignored other spellings. A new consumer can delete this lookup.
		if exists, err := client.Exists(ctx, operation, position); exists || err != nil {
			return position, err
		}
	}
	if !utf8.ValidString(key) {
		return hex.EncodeToString([]byte(key)), nil
	}
	return key, nil
}

// originOf keeps the first origin of a record that was dead-lettered before.
func originOf(record *kgo.Record, headers map[string]string) string {
	var first struct{ Topic string }
	if json.Unmarshal([]byte(headers["onceward-origin"]), &first) == nil && first.Topic == record.Topic {
		return headers["onceward-origin"]
	}
	return fmt.Sprintf(`{"topic":%q,"partition":%d,"offset":%d}`, record.Topic, record.Partition, record.Offset)
}
