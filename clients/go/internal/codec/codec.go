// Package codec converts results to and from JSON, and detects what encoding/json silently drops.
package codec

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"regexp"
	"strconv"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// Encode returns the JSON of a value, and how decoding that JSON would differ from the value.
func Encode[T any](value T) ([]byte, Difference, error) {
	body, err := Marshal(value)
	// Skip the comparison if JSON preserves every value of this type. Invalid UTF-8 is the exception: Marshal
	// replaces it with the escape \ufffd.
	if err != nil || exact(reflect.TypeFor[T]()) && !bytes.Contains(body, []byte(`\ufffd`)) {
		return body, Difference{}, err
	}
	replayed, err := Decode[T](body)
	if err == nil {
		return body, differenceOf(value, replayed), nil
	}
	if isMessage[T]() {
		// encoding/json cannot decode a protobuf oneof, so use protojson. The JSON is wrapped in an array so that
		// Decode can recognize the format without a content type, which a database row does not store.
		if message, err := protojson.Marshal(any(value).(proto.Message)); err == nil {
			body, err := json.Marshal([]json.RawMessage{message})
			return body, Difference{}, err
		}
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
		return body, Difference{Lost: "$." + wrong.Field}, nil
	}
	return body, Difference{Lost: "$"}, nil
}

func isMessage[T any]() bool {
	var zero T
	_, found := any(zero).(proto.Message)
	t := reflect.TypeFor[T]()
	return found && t.Kind() == reflect.Pointer && !marshals(t)
}

// longDigits detects JSON that may contain an integer above 2^53, which a float64 could round. Every such integer has
// at least 16 digits.
var longDigits = regexp.MustCompile(`\d{16}`)

// Decode reads what Encode wrote, in this or an earlier release.
func Decode[T any](body []byte) (T, error) {
	var value T
	if isMessage[T]() && bytes.HasPrefix(body, []byte("[")) {
		message := reflect.New(reflect.TypeFor[T]().Elem()).Interface()
		options := protojson.UnmarshalOptions{DiscardUnknown: true}
		return message.(T), options.Unmarshal(bytes.TrimSuffix(body[1:], []byte("]")), message.(proto.Message))
	}
	if err := json.Unmarshal(body, &value); err != nil || exact(reflect.TypeFor[T]()) || !longDigits.Match(body) {
		return value, err
	}
	var precise T
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	err := decoder.Decode(&precise)
	convertNumbers(reflect.ValueOf(&precise).Elem())
	return precise, err
}

// convertNumbers replaces each json.Number that the decoder put into an interface.
func convertNumbers(v reflect.Value) {
	if !v.IsValid() || exact(v.Type()) || unmarshals(v.Type()) {
		return
	}
	switch v.Kind() {
	case reflect.Interface:
		if number, found := v.Interface().(json.Number); found {
			v.Set(reflect.ValueOf(numberOf(number)))
		} else {
			convertNumbers(v.Elem())
		}
	case reflect.Pointer:
		convertNumbers(v.Elem())
	case reflect.Slice, reflect.Array:
		for index := range v.Len() {
			convertNumbers(v.Index(index))
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			item := addressable(v.MapIndex(key))
			convertNumbers(item)
			v.SetMapIndex(key, item)
		}
	case reflect.Struct:
		for index := range v.NumField() {
			if visible(v.Type().Field(index)) {
				convertNumbers(v.Field(index))
			}
		}
	}
}

// numberOf returns a float64, as encoding/json does, except for integers that a float64 could round.
func numberOf(number json.Number) any {
	const safeMax = 1 << 53
	if signed, err := number.Int64(); err == nil && (signed > safeMax || signed < -safeMax) {
		return signed
	}
	if unsigned, err := strconv.ParseUint(number.String(), 10, 64); err == nil && unsigned > safeMax {
		return unsigned
	}
	// This cannot fail, because json.Unmarshal has already parsed the number.
	float, _ := number.Float64()
	return float
}
