//go:build goexperiment.jsonv2

package codec

import (
	"bytes"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"reflect"
)

// The interfaces whose methods encoding/json calls.
var (
	marshalers = []reflect.Type{
		reflect.TypeFor[json.Marshaler](), reflect.TypeFor[jsonv2.MarshalerTo](),
		reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextAppender](),
	}
	unmarshalers = []reflect.Type{
		reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[jsonv2.UnmarshalerFrom](),
		reflect.TypeFor[encoding.TextUnmarshaler](),
	}
)

// Marshal is json.Marshal, except that it writes invalid UTF-8 as the escape \ufffd instead of the character. Stored
// event bodies and fingerprints have the escape, and [Encode] uses it to detect the loss. In a value with invalid
// UTF-8, a valid U+FFFD is escaped too.
func Marshal(value any) ([]byte, error) {
	body, err := json.Marshal(value)
	if err != nil || !bytes.Contains(body, []byte("\ufffd")) {
		return body, err
	}
	if _, invalid := jsonv2.Marshal(value, json.DefaultOptionsV1(), jsontext.AllowInvalidUTF8(false)); invalid != nil {
		body = bytes.ReplaceAll(body, []byte("\ufffd"), []byte(`\ufffd`))
	}
	return body, nil
}
