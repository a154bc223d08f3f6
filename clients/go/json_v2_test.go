//go:build goexperiment.jsonv2

package onceward

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strings"
	"testing"

	"github.com/onceward/onceward/clients/go/internal/codec"
)

type (
	// masked has exported fields, which its marshaler drops.
	masked struct{ Token string }
	// streamed has only unexported fields, which its marshalers keep.
	streamed struct{ amount int64 }
	// price has a floating-point field, which its marshaler writes as a string.
	price struct{ Euros float64 }
)

func (masked) MarshalJSONTo(to *jsontext.Encoder) error { return to.WriteValue([]byte("{}")) }

func (s streamed) MarshalJSONTo(to *jsontext.Encoder) error { return json.MarshalEncode(to, s.amount) }

func (s *streamed) UnmarshalJSONFrom(from *jsontext.Decoder) error {
	return json.UnmarshalDecode(from, &s.amount)
}

func (p price) MarshalJSONTo(to *jsontext.Encoder) error {
	return json.MarshalEncode(to, fmt.Sprintf("%.2f", p.Euros))
}

func lostIn[T any](t *testing.T, value T, want string) {
	t.Helper()
	_, difference, err := codec.Encode(value)
	if err != nil || difference != (codec.Difference{Lost: want}) {
		t.Errorf("%#v: got %+v, %v, want the lost field %q", value, difference, err, want)
	}
}

func TestAResultThatJSONCannotRestoreIsDetected(t *testing.T) {
	type inner struct{ ID int }
	type shadowed struct {
		ID    int
		Inner inner `json:",embed"`
	}
	lostIn(t, masked{"hunter2"}, "$.Token")
	lostIn(t, sku("17"), "$")
	lostIn(t, shadowed{1, inner{2}}, "$.Inner.ID")
	lostIn(t, []string{"caf\xe9", "\ufffd"}, "$[0]")
	lostIn(t, []string{"\ufffd"}, "")
	lostIn(t, streamed{100}, "")
}

func TestMarshalJSONToDecidesTheBodyAndTheFingerprint(t *testing.T) {
	value := []any{streamed{100}, price{1.5}}
	const want = `[100,"1.50"]`
	if body, _, err := encodeBody(value); err != nil || string(body) != want {
		t.Errorf("got the body %s, %v, want %s", body, err, want)
	}
	if got, err := fingerprintPayloads(value); err != nil || string(got.Current) != want {
		t.Errorf("got the fingerprint %s, %v, want %s", got.Current, err, want)
	}
	if _, err := fingerprintPayloads(price{1.5}); err != nil {
		t.Error(err)
	}
}

func TestAFingerprintWithFloatingPointKeysIsRejected(t *testing.T) {
	_, err := fingerprintPayloads(map[float64]int{1e-7: 1})
	if err == nil || !strings.Contains(err.Error(), "floating-point") {
		t.Errorf("got %v", err)
	}
}
