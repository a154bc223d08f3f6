package codec

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"

	"google.golang.org/protobuf/proto"
)

// Difference holds the paths of fields in which a replay differs from the first result. Empty means none.
type Difference struct {
	// Lost is a field that would be replayed with a wrong value. The replay must fail.
	Lost string
	// Changed is a field that is replayed with a different value, but in a documented way, so the replay is allowed.
	// That applies to a field of type any, an unexported field next to exported fields, and a field that its own
	// marshaler normalizes.
	Changed string
}

func differenceOf[T any](first, replayed T) Difference {
	var d Difference
	d.compare(reflect.ValueOf(&first).Elem(), reflect.ValueOf(&replayed).Elem(), "$")
	return d
}

func note(field *string, differs bool, path string) {
	if differs && *field == "" {
		*field = path
	}
}

func (d *Difference) compare(a, b reflect.Value, path string) {
	t := a.Type()
	if t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface || !marshals(t) || !a.CanInterface() {
		d.compareContent(a, b, path)
		return
	}
	note(&d.Lost, !bytes.Equal(marshal(a), marshal(b)), path)
	switch {
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8 && unmarshals(t):
		// Byte slices such as json.RawMessage and net.IP have several representations of one value, so comparing their
		// JSON above is enough.
	case unmarshals(t):
		if !reflect.DeepEqual(a.Interface(), b.Interface()) {
			note(&d.Changed, differsInExported(a, b), path)
		}
	default:
		d.compareContent(a, b, path)
	}
}

func marshal(v reflect.Value) []byte {
	encoded, _ := Marshal(addressable(v).Addr().Interface())
	return encoded
}

// differsInExported compares unequal values of a type that encodes and decodes itself. Unexported state, such as the
// monotonic clock of a time.Time, is ignored. It follows no pointers, which may form a cycle in such a type.
func differsInExported(a, b reflect.Value) bool {
	if a.Kind() != reflect.Struct {
		return true
	}
	for index := range a.NumField() {
		field := a.Type().Field(index)
		if field.IsExported() && !excluded(field) && a.Field(index).IsZero() != b.Field(index).IsZero() {
			return true
		}
	}
	return false
}

// compareContent treats a nil slice or map as equal to an empty one, because a field with omitempty omits both.
func (d *Difference) compareContent(a, b reflect.Value, path string) {
	switch a.Kind() {
	case reflect.Interface:
		field := &d.Changed
		if a.Type().NumMethod() > 0 {
			field = &d.Lost
		}
		note(field, !reflect.DeepEqual(a.Interface(), b.Interface()), path)
	case reflect.Pointer:
		if !a.IsNil() && !b.IsNil() {
			d.compare(a.Elem(), b.Elem(), path)
		} else {
			note(&d.Lost, !a.IsNil() && !a.Elem().IsZero(), path)
			note(&d.Changed, a.IsNil() != b.IsNil(), path)
		}
	case reflect.Slice, reflect.Array:
		note(&d.Lost, a.Len() != b.Len(), path)
		if reflect.DeepEqual(a.Interface(), b.Interface()) {
			return
		}
		for index := range min(a.Len(), b.Len()) {
			d.compare(a.Index(index), b.Index(index), fmt.Sprintf("%s[%d]", path, index))
		}
	case reflect.Map:
		note(&d.Lost, a.Len() != b.Len(), path)
		for key, item := range a.Seq2() {
			if other := b.MapIndex(key); other.IsValid() {
				d.compare(item, other, fmt.Sprint(path, ".", key))
			} else if marshals(key.Type()) {
				d.Changed = cmp.Or(d.Changed, path)
			} else {
				d.Lost = cmp.Or(d.Lost, path)
			}
		}
	case reflect.Struct:
		d.compareFields(a, b, path)
	case reflect.Func:
		note(&d.Changed, !a.IsNil(), path)
	default:
		note(&d.Lost, !a.Equal(b), path)
	}
}

func (d *Difference) compareFields(a, b reflect.Value, path string) {
	t := a.Type()
	for index := range t.NumField() {
		field := t.Field(index)
		dropped := !a.Field(index).IsZero() && b.Field(index).IsZero()
		switch {
		case excluded(field), isLock(field.Type):
		case visible(field):
			d.compare(a.Field(index), b.Field(index), path+"."+jsonName(field))
		case opaque(t):
			note(&d.Lost, dropped, path)
		case !has[proto.Message](t):
			note(&d.Changed, dropped, path+"."+field.Name)
		}
	}
}
