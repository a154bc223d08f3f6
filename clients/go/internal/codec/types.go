package codec

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
)

// has reports whether the type, or a pointer to it, implements I.
func has[I any](t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[I]()) || reflect.PointerTo(t).Implements(reflect.TypeFor[I]())
}

// IsMarshaler reports whether the type has a method that encoding/json calls to encode it.
func IsMarshaler(t reflect.Type) bool { return slices.ContainsFunc(marshalers, t.Implements) }

func marshals(t reflect.Type) bool { return IsMarshaler(t) || IsMarshaler(reflect.PointerTo(t)) }
func unmarshals(t reflect.Type) bool {
	return slices.ContainsFunc(unmarshalers, t.Implements) ||
		slices.ContainsFunc(unmarshalers, reflect.PointerTo(t).Implements)
}

// usesMarshaler reports whether encoding/json calls a marshaler for the value. It calls a marshaler with a pointer
// receiver only if the value is addressable.
func usesMarshaler(v reflect.Value) bool {
	return v.CanAddr() && marshals(v.Type()) || IsMarshaler(v.Type())
}

// visible reports whether encoding/json can read the field. It reads through unexported embedded structs.
func visible(field reflect.StructField) bool {
	t := field.Type
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return field.IsExported() || field.Anonymous && t.Kind() == reflect.Struct
}

func excluded(field reflect.StructField) bool { return field.Tag.Get("json") == "-" }

func embedded(field reflect.StructField) bool {
	return field.Anonymous || slices.Contains(strings.Split(field.Tag.Get("json"), ",")[1:], "embed")
}

func jsonName(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return cmp.Or(name, field.Name)
}

// isLock reports whether the type is a mutex or similar, whose state is not data.
func isLock(t reflect.Type) bool { return t.PkgPath() == "sync" }

// opaque reports whether a struct keeps all of its data in unexported fields.
func opaque(t reflect.Type) bool {
	for field := range t.Fields() {
		if !visible(field) || isLock(field.Type) {
			continue
		}
		if field.IsExported() || field.Type.Kind() == reflect.Pointer || !opaque(field.Type) {
			return false
		}
	}
	return t.NumField() > 0 && !isLock(t) && !has[proto.Message](t)
}

var exactTypes sync.Map

// exact reports whether JSON is known to preserve every value of the type. Such values are not inspected.
func exact(t reflect.Type) bool {
	known, found := exactTypes.Load(t)
	if !found {
		known = isExact(t, nil)
		exactTypes.Store(t, known)
	}
	return known.(bool)
}

func isExact(t reflect.Type, parents []reflect.Type) bool {
	if t == reflect.TypeFor[time.Time]() || slices.Contains(parents, t) {
		return true
	}
	if t.Kind() != reflect.Pointer && (marshals(t) || unmarshals(t)) {
		return false
	}
	parents = append(parents, t)
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return isExact(t.Elem(), parents)
	case reflect.Map:
		return isExact(t.Key(), parents) && isExact(t.Elem(), parents)
	case reflect.Struct:
		var names []string
		for field := range t.Fields() {
			if excluded(field) {
				continue
			}
			// encoding/json drops fields whose names collide, also through embedding.
			mayCollide := embedded(field) || slices.Contains(names, jsonName(field))
			if mayCollide || !field.IsExported() || !isExact(field.Type, parents) {
				return false
			}
			names = append(names, jsonName(field))
		}
	}
	return t.Kind() != reflect.Interface
}

// addressable returns a copy of the value that can be modified.
func addressable(v reflect.Value) reflect.Value {
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	return copied
}
