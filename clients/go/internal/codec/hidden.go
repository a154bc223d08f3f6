package codec

import (
	"context"
	"encoding"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
)

// Hidden describes the structs in a value that have only unexported fields, which encoding/json writes as {}. It is
// empty if there are none. The value must be one that json.Marshal accepts.
//
// The description is part of stored fingerprints: its format must not change.
func Hidden(value any) string {
	return findHidden(reflect.ValueOf(value), "$")
}

// isHandle reports whether the type is a lock, a context or a reader. Their state differs between two tries of one
// request, so it must not be part of a fingerprint.
func isHandle(t reflect.Type) bool { return isLock(t) || has[context.Context](t) || has[io.Reader](t) }

func findHidden(v reflect.Value, path string) string {
	if !v.IsValid() || exact(v.Type()) || usesMarshaler(v) || isHandle(v.Type()) {
		return ""
	}
	var found []string
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return findHidden(v.Elem(), path)
	case reflect.Slice, reflect.Array:
		for index := range v.Len() {
			found = append(found, findHidden(v.Index(index), fmt.Sprintf("%s[%d]", path, index)))
		}
	case reflect.Map:
		for key, item := range v.Seq2() {
			found = append(found, findHidden(item, path+"."+describe(key, nil)))
		}
	case reflect.Struct:
		if opaque(v.Type()) {
			return "\n" + path + "=" + describe(v, nil)
		}
		for index := range v.NumField() {
			if field := v.Type().Field(index); visible(field) && !excluded(field) {
				item := v.Field(index)
				if !field.IsExported() {
					item = readField(v, index)
				}
				found = append(found, findHidden(item, fmt.Sprintf("%s.%q", path, jsonName(field))))
			}
		}
	}
	slices.Sort(found)
	return strings.Join(found, "")
}

// readField returns a field, exported or not, in a form whose marshaler can be called.
func readField(v reflect.Value, index int) reflect.Value {
	field := addressable(v).Field(index)
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}

// describe formats a value independently of memory addresses and map order. parents are the pointers, maps and slices
// that were followed to reach the value. They are used to detect cycles.
func describe(v reflect.Value, parents []reflect.Value) string {
	if !v.IsValid() || isHandle(v.Type()) {
		return "null"
	}
	t := v.Type()
	if kind := t.Kind(); kind == reflect.Pointer || kind == reflect.Map || kind == reflect.Slice {
		same := func(parent reflect.Value) bool { return parent.Type() == t && parent.Pointer() == v.Pointer() }
		if slices.ContainsFunc(parents, same) {
			return "cycle"
		}
		parents = append(parents, v)
	}
	if t.Kind() == reflect.Struct && describedAsJSON(t) {
		return string(marshal(v))
	}
	var parts []string
	switch t.Kind() {
	case reflect.Pointer, reflect.Interface:
		return describe(v.Elem(), parents)
	case reflect.Slice, reflect.Array:
		for index := range v.Len() {
			parts = append(parts, describe(v.Index(index), parents))
		}
		return "[" + strings.Join(parts, ",") + "]"
	case reflect.Map:
		for key, item := range v.Seq2() {
			parts = append(parts, describe(key, parents)+":"+describe(item, parents))
		}
	case reflect.Struct:
		for index := range t.NumField() {
			// Zero fields are omitted, so that adding a field to the type changes no fingerprint.
			if field := t.Field(index); !v.Field(index).IsZero() && !isHandle(field.Type) {
				parts = append(parts, field.Name+":"+describe(readField(v, index), parents))
			}
		}
	default:
		return describeScalar(v)
	}
	slices.Sort(parts)
	return "{" + strings.Join(parts, ",") + "}"
}

// describedAsJSON selects types such as time.Time, which have several internal representations of one value. Adding an
// interface here, such as json.MarshalerTo, would change stored fingerprints.
func describedAsJSON(t reflect.Type) bool {
	encodes := has[json.Marshaler](t) || has[encoding.TextMarshaler](t)
	decodes := has[json.Unmarshaler](t) || has[encoding.TextUnmarshaler](t)
	return encodes && decodes || has[proto.Message](t)
}

// describeScalar bypasses String methods, which may round or mask the value.
func describeScalar(v reflect.Value) string {
	switch {
	case v.CanInt():
		return fmt.Sprint(v.Int())
	case v.CanUint():
		return fmt.Sprint(v.Uint())
	case v.CanFloat():
		return fmt.Sprint(v.Float())
	case v.CanComplex():
		return fmt.Sprint(v.Complex())
	case v.Kind() == reflect.Bool:
		return fmt.Sprint(v.Bool())
	case v.Kind() == reflect.String:
		return fmt.Sprintf("%+q", v.String())
	default:
		return "null"
	}
}
