package onceward

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/onceward/onceward/clients/go/internal/codec"
	"github.com/onceward/onceward/clients/go/internal/shared"
)

func fingerprintPayloads(value any) (shared.Fingerprint, error) {
	if given, found := value.(shared.Fingerprint); found {
		return given, nil
	}
	payload, err := canonical(value)
	if err != nil {
		return shared.Fingerprint{}, err
	}
	if hidden := codec.Hidden(value); hidden != "" {
		// Unexported fields may hold secrets, so only their digest is sent.
		current := fmt.Appendf(nil, "%s\n%x", payload, sha256.Sum256([]byte(hidden)))
		return shared.Fingerprint{Current: current, Previous: payload}, nil
	}
	return shared.Fingerprint{Current: payload}, nil
}

// canonical returns the bytes of a value's fingerprint. Strings and bytes are used unchanged. Any other value is
// written as JSON according to RFC 8785, with all digits of an integer.
func canonical(value any) ([]byte, error) {
	switch value := value.(type) {
	case []byte:
		return value, nil
	case string:
		return []byte(value), nil
	}
	kind := reflect.TypeOf(value)
	// Not codec.IsMarshaler: stored fingerprints have the plain string of a type such as json.Number.
	if kind != nil && kind.Kind() == reflect.String && !kind.Implements(jsonMarshaler) && !kind.Implements(textMarshaler) {
		return []byte(reflect.ValueOf(value).String()), nil
	}
	if field := floatIn(kind, "the value", nil); field != "" {
		return nil, fractionError(field)
	}
	encoded, err := json.Marshal(value)
	if err != nil {
		return nil, fmt.Errorf("onceward: cannot encode the fingerprint as JSON: %w", err)
	}
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()
	var plain any
	if err := decoder.Decode(&plain); err != nil {
		return nil, fmt.Errorf("onceward: the fingerprint is not valid JSON: %w", err)
	}
	return appendCanonical(nil, plain)
}

func fractionError(where string) error {
	return fmt.Errorf("onceward: %s is a floating-point number, which languages format differently: "+
		"omit it from the fingerprint, or pass it as a string or an integer such as cents", where)
}

func appendCanonical(to []byte, value any) ([]byte, error) {
	switch value := value.(type) {
	case nil:
		return append(to, "null"...), nil
	case bool:
		return fmt.Append(to, value), nil
	case string:
		return appendText(to, value), nil
	case json.Number:
		if strings.ContainsAny(value.String(), ".eE") {
			return nil, fractionError(value.String())
		}
		if value == "-0" {
			value = "0"
		}
		return append(to, value...), nil
	case []any:
		to = append(to, '[')
		for index, item := range value {
			if index > 0 {
				to = append(to, ',')
			}
			var err error
			if to, err = appendCanonical(to, item); err != nil {
				return nil, err
			}
		}
		return append(to, ']'), nil
	case map[string]any:
		return appendObject(to, value)
	default:
		return nil, fmt.Errorf("onceward: %T is not a JSON type", value)
	}
}

func appendObject(to []byte, object map[string]any) ([]byte, error) {
	names := make([]string, 0, len(object))
	for name := range object {
		names = append(names, name)
	}
	slices.SortFunc(names, func(a, b string) int {
		return slices.Compare(utf16.Encode([]rune(a)), utf16.Encode([]rune(b)))
	})
	to = append(to, '{')
	for index, name := range names {
		if index > 0 {
			to = append(to, ',')
		}
		to = append(appendText(to, name), ':')
		var err error
		if to, err = appendCanonical(to, object[name]); err != nil {
			return nil, err
		}
	}
	return append(to, '}'), nil
}

// appendText writes a JSON string with only the required escapes. encoding/json has no option for that.
func appendText(to []byte, text string) []byte {
	to = append(to, '"')
	for _, character := range text {
		switch character {
		case '"', '\\':
			to = append(to, '\\', byte(character))
		case '\b':
			to = append(to, `\b`...)
		case '\f':
			to = append(to, `\f`...)
		case '\n':
			to = append(to, `\n`...)
		case '\r':
			to = append(to, `\r`...)
		case '\t':
			to = append(to, `\t`...)
		default:
			if character < ' ' {
				to = fmt.Appendf(to, `\u%04x`, character)
			} else {
				to = append(to, string(character)...)
			}
		}
	}
	return append(to, '"')
}

var (
	jsonMarshaler = reflect.TypeFor[json.Marshaler]()
	textMarshaler = reflect.TypeFor[encoding.TextMarshaler]()
)

// floatIn returns the name of a floating-point field, or "" if there is none. It checks the type instead of the value,
// so that every call with this type fails. Otherwise the mistake would stay hidden until an amount has a fraction.
func floatIn(t reflect.Type, name string, above []reflect.Type) string {
	if t == nil || slices.Contains(above, t) || codec.IsMarshaler(t) {
		return ""
	}
	above = append(above, t)
	switch t.Kind() {
	case reflect.Float32, reflect.Float64:
		return name
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return floatIn(t.Elem(), name, above)
	case reflect.Map:
		return cmp.Or(floatIn(t.Key(), name, above), floatIn(t.Elem(), name, above))
	case reflect.Struct:
		for field := range t.Fields() {
			if tag := field.Tag.Get("json"); tag == "-" || !field.IsExported() && !field.Anonymous {
				continue
			}
			if found := floatIn(field.Type, t.Name()+"."+field.Name, above); found != "" {
				return found
			}
		}
	}
	return ""
}
