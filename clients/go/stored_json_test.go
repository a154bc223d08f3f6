package onceward

import (
	"encoding/json"
	"math"
	"math/big"
	"net/netip"
	"testing"
	"time"

	"github.com/onceward/onceward/clients/go/internal/codec"
)

type (
	cents struct{ amount int64 }
	// label writes its text unchanged, even if that is invalid UTF-8.
	label struct{ text string }
	// sku and shelf have AppendText, which encoding/json calls only since Go 1.27.
	sku   string
	shelf struct{ row int }
)

func (l label) MarshalText() ([]byte, error)     { return []byte(l.text), nil }
func (l *label) UnmarshalText(text []byte) error { l.text = string(text); return nil }
func (s sku) AppendText(to []byte) ([]byte, error) {
	return append(to, "sku-"+s...), nil
}
func (shelf) AppendText(to []byte) ([]byte, error) { return append(to, "shelf"...), nil }
func (*shelf) UnmarshalText([]byte) error          { return nil }

// The expected values in this file are what the client produced with Go 1.26. They are stored in sidecars and in
// effect rows, so a retry after an upgrade is a mismatch if one of them changes.
func TestFingerprintsDoNotChange(t *testing.T) {
	type order struct {
		Zone   string `json:"zone"`
		Amount int64  `json:"amount,string"`
		Note   string `json:",omitempty"`
		Items  []int
		Digest [2]byte
		Body   []byte
	}
	at := time.Unix(1, 5).UTC()
	for name, c := range map[string]struct {
		value any
		want  string
	}{
		"struct": {
			order{Zone: "a", Amount: 7, Body: []byte{1}},
			`{"Body":"AQ==","Digest":[0,0],"Items":null,"amount":"7","zone":"a"}`,
		},
		"escapes": {
			[]string{"<>&/\"\\\x00\b\f\u2028é😀"},
			"[\"<>&/\\\"\\\\\\u0000\\b\\f\u2028\u00e9\U0001f600\"]",
		},
		"invalid UTF-8": {
			[]string{"caf\xe9", "\xe2\x82", "\ufffd"},
			"[\"caf\ufffd\",\"\ufffd\ufffd\",\"\ufffd\"]",
		},
		"key order": {
			map[string]int{"\uffff": 1, "😀": 2, "a": 3, "B": 4},
			"{\"B\":4,\"a\":3,\"\U0001f600\":2,\"\uffff\":1}",
		},
		"numbers": {
			[]any{uint64(math.MaxUint64), big.NewInt(-7), json.Number("-0"), 1e20, time.Second},
			`[18446744073709551615,-7,0,100000000000000000000,1000000000]`,
		},
		"marshalers": {
			[]any{at, netip.IPv6Loopback(), json.RawMessage(`{ "b": 1, "a": "\u0041" }`)},
			`["1970-01-01T00:00:01.000000005Z","::1",{"a":"A","b":1}]`,
		},
		"json.Number":  {json.Number("1.50"), `1.50`},
		"named string": {sku("17"), `17`},
		"unexported": {
			[]any{cents{100}},
			"[{}]\n3bec38760c1d268b570f0ff35fc8ccb49c94f345c7f74a2bf38a6487b177ed5b",
		},
		"unexported marshalers": {
			struct {
				at    time.Time
				label label
				shelf shelf
			}{at, label{"<caf\xe9"}, shelf{3}},
			"{}\n45c5a5c4d846e66f46ab3cf83df23500bacee80b062eed4e14e975b66f0fa0b9",
		},
	} {
		got, err := fingerprintPayloads(c.value)
		if err != nil || string(got.Current) != c.want {
			t.Errorf("%s: got %+q, %v, want %+q", name, got.Current, err, c.want)
		}
	}
}

func TestResultsAndEventBodiesDoNotChange(t *testing.T) {
	for name, c := range map[string]struct {
		value any
		want  string
	}{
		"escapes": {
			[]string{"<>&/\"\\\x00\b\f\u2028é😀"},
			"[\"\\u003c\\u003e\\u0026/\\\"\\\\\\u0000\\b\\f\\u2028\u00e9\U0001f600\"]",
		},
		"invalid UTF-8": {
			map[string]any{"caf\xe9": "\xe2\x82", "label": label{"\xff"}},
			`{"caf\ufffd":"\ufffd\ufffd","label":"\ufffd"}`,
		},
		"replacement character": {[]string{"\ufffd", `\ufffd`}, "[\"\ufffd\",\"\\\\ufffd\"]"},
		"key order":             {map[int]bool{10: true, 9: true, -1: true}, `{"-1":true,"10":true,"9":true}`},
		"numbers": {
			[]any{1e20, 1e21, 1e-7, float32(0.1), math.Copysign(0, -1), json.Number("1.50")},
			`[100000000000000000000,1e+21,1e-7,0.1,-0,1.50]`,
		},
		"empty": {
			[]any{[]int(nil), []int{}, map[string]int(nil), []byte(nil), time.Time{}},
			`[null,[],null,null,"0001-01-01T00:00:00Z"]`,
		},
		"raw": {
			json.RawMessage("{ \"b\": 1.0, \"a\": \"\\u0041<\xff\" }"),
			"{\"b\":1.0,\"a\":\"\\u0041\\u003c\xff\"}",
		},
	} {
		result, _, err := codec.Encode(c.value)
		if err != nil || string(result) != c.want {
			t.Errorf("%s: got the result %+q, %v, want %+q", name, result, err, c.want)
		}
		body, _, err := encodeBody(c.value)
		if err != nil || string(body) != c.want {
			t.Errorf("%s: got the body %+q, %v, want %+q", name, body, err, c.want)
		}
	}
}
