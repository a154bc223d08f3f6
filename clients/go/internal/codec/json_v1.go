//go:build !goexperiment.jsonv2

// GOEXPERIMENT=nojsonv2 removes encoding/json/v2. A program uses it to keep the JSON of its types, and with that its
// stored fingerprints, as Go 1.26 wrote them.

package codec

import (
	"encoding"
	"encoding/json"
	"reflect"
)

// The interfaces whose methods encoding/json calls.
var (
	marshalers   = []reflect.Type{reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler]()}
	unmarshalers = []reflect.Type{reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[encoding.TextUnmarshaler]()}
)

// Marshal is json.Marshal, which writes invalid UTF-8 as the escape \ufffd.
func Marshal(value any) ([]byte, error) { return json.Marshal(value) }
