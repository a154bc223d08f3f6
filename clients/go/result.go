package onceward

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"github.com/onceward/onceward/clients/go/internal/codec"
	"github.com/onceward/onceward/clients/go/internal/shared"
	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
)

// fieldPathMax is the longest field path that is stored, in bytes.
const fieldPathMax = 256

// errUnencodable reports a result that cannot be stored, although the effect has run.
type errUnencodable struct{ error }

// checkResponse returns an error if an effect's value is a received HTTP response that reports a failure, or a slice
// with such a response.
func checkResponse(value any) error {
	if list := reflect.ValueOf(value); list.Kind() == reflect.Slice && mayBeResponse(list.Type().Elem().Kind()) {
		for index := range list.Len() {
			if err := checkStatus(list.Index(index).Interface()); err != nil {
				return err
			}
		}
	}
	return checkStatus(value)
}

func mayBeResponse(kind reflect.Kind) bool {
	return kind == reflect.Pointer || kind == reflect.Interface
}

func checkStatus(value any) error {
	if status := shared.ReceivedStatus(value); status >= 400 {
		return fmt.Errorf("onceward: the effect returned an HTTP response with status %d, so its outcome is unknown: "+
			"check the status, and return data, Retryable or Fatal", status)
	}
	return nil
}

func encode[T any](a *Attempt, value T) (Result, error) {
	if result, ok := any(value).(Result); ok {
		return result, nil
	}
	body, lost, err := encodeJSON(a, value)
	if err != nil {
		return Result{}, errUnencodable{err}
	}
	result := Result{Body: body, ContentType: "application/json"}
	if lost != "" {
		result.Metadata = map[string]string{shared.ReplayDiffers: lost}
	}
	return result, nil
}

// encodeJSON encodes the value, and warns if a replay would differ from it. lost is the path of a field that JSON
// cannot restore, if any. A replay must then fail.
func encodeJSON[T any](a *Attempt, value T) (body []byte, lost string, err error) {
	body, difference, err := codec.Encode(value)
	if lost = difference.Lost; lost != "" {
		lost = strings.ToValidUTF8(strings.ReplaceAll(lost[:min(len(lost), fieldPathMax)], "\x00", ""), "")
		a.warn("the result cannot be restored from JSON, so retries will fail with RESULT_GONE: use a concrete type "+
			"with exported fields, or implement MarshalJSON and UnmarshalJSON", "field", lost)
	} else if difference.Changed != "" {
		a.warn("retries will get the JSON form of the result, which differs from the original: use a concrete type "+
			"with exported fields", "field", difference.Changed)
	}
	return body, lost, err
}

func errReplayDiffers(field string) *NotRun {
	return &NotRun{Outcome: ResultGone, Err: fmt.Errorf("the field %s would differ from the first result", field)}
}

func decode[T any](record *oncewardv1.Record) (T, error) {
	var value T
	if _, unwanted := any(&value).(*struct{}); unwanted {
		return value, nil
	}
	if field, found := record.GetResult().GetMetadata()[shared.ReplayDiffers]; found {
		return value, errReplayDiffers(field)
	}
	if record.GetResultOmitted() {
		return value, &NotRun{Outcome: ResultGone}
	}
	if target, raw := any(&value).(*Result); raw {
		*target = resultOf(record)
		return value, nil
	}
	value, err := codec.Decode[T](record.GetResult().GetBody())
	if err != nil {
		return value, &NotRun{Outcome: ResultGone, Err: fmt.Errorf("cannot decode it as %T: %w", value, err)}
	}
	return value, nil
}

func resultOf(record *oncewardv1.Record) Result {
	stored := record.GetResult()
	return Result{Body: stored.GetBody(), ContentType: stored.GetContentType(), Metadata: stored.GetMetadata()}
}

// Lookup reads the stored result of a key without starting an attempt or checking a fingerprint. found is false unless
// the effect has succeeded. The body is empty if it was too large or has expired. The error is a [*NotRun].
func (c *Client) Lookup(
	ctx context.Context, operation, key string, options ...Option,
) (result Result, found bool, err error) {
	response, err := c.get(ctx, operation, key, options)
	if response.GetRecord().GetState() != oncewardv1.Record_SUCCEEDED {
		return Result{}, false, err
	}
	return resultOf(response.Record), true, nil
}

// Exists reports whether the key has a record in any state, without starting an attempt. The error is a [*NotRun].
func (c *Client) Exists(ctx context.Context, operation, key string, options ...Option) (bool, error) {
	response, err := c.get(ctx, operation, key, options)
	return response.GetFound(), err
}

func (c *Client) get(ctx context.Context, operation, key string, options []Option) (*oncewardv1.GetResponse, error) {
	s, err := c.settingsOf(operation, key, options)
	if err != nil {
		return nil, &NotRun{Outcome: Refused, Err: err}
	}
	response, err := unary(s.traced(ctx), c.calls.client.Get, &oncewardv1.GetRequest{Address: s.begin.Address})
	if err != nil {
		outcome, cause := failureOf(err)
		return nil, &NotRun{Outcome: outcome, RetryAfter: retryDelay(err), Err: cause}
	}
	return response, nil
}
