package typedjson

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/formats/stablejson"
)

// Encoder encodes values as a json.Encoder without HTML escaping does. It belongs to one goroutine.
type Encoder[T any] struct {
	standard standardEncoder
	// fast is nil for a type that only encoding/json encodes.
	fast encoder
}

// NewEncoder returns an encoder of T.
func NewEncoder[T any]() *Encoder[T] {
	e := new(Encoder[T])
	e.standard.json = json.NewEncoder(&e.standard)
	e.standard.json.SetEscapeHTML(false)
	e.fast = e.standard.plain(reflect.TypeFor[T]())
	return e
}

// Append appends the JSON of a value to dst.
func (e *Encoder[T]) Append(dst []byte, value *T) ([]byte, error) {
	if e.fast == nil {
		return e.standard.append(dst, value)
	}
	return e.fast(dst, reflect.ValueOf(value).Elem())
}

// encoder appends the JSON of an addressable value.
type encoder func(dst []byte, v reflect.Value) ([]byte, error)

// standardEncoder appends with encoding/json.
type standardEncoder struct {
	json *json.Encoder
	dst  []byte
}

// Write implements io.Writer.
func (s *standardEncoder) Write(text []byte) (int, error) {
	s.dst = append(s.dst, text...)
	return len(text), nil
}

func (s *standardEncoder) append(dst []byte, value any) ([]byte, error) {
	s.dst = dst
	err := s.json.Encode(value)
	written := bytes.TrimSuffix(s.dst[len(dst):], []byte("\n"))
	dst, s.dst = s.dst[:len(dst)], nil
	if err != nil {
		return dst, err
	}
	return append(dst, stablejson.Respell(value, written, false)...), nil
}

func (s *standardEncoder) appendValue(dst []byte, v reflect.Value) ([]byte, error) {
	return s.append(dst, v.Addr().Interface())
}

// plain returns the fast encoder of t, or nil if only encoding/json can encode that type.
func (s *standardEncoder) plain(t reflect.Type) encoder {
	switch {
	case !isPlain(t):
		return nil
	case t.Kind() == reflect.Struct:
		return s.plainStruct(t)
	case t.Kind() == reflect.String:
		return s.appendString
	case t.Kind() == reflect.Bool:
		return func(dst []byte, v reflect.Value) ([]byte, error) { return strconv.AppendBool(dst, v.Bool()), nil }
	case reflect.Zero(t).CanInt():
		return func(dst []byte, v reflect.Value) ([]byte, error) { return strconv.AppendInt(dst, v.Int(), 10), nil }
	}
	return nil
}

// appendString quotes printable ASCII itself, and passes a string that may need escapes to
// encoding/json.
func (s *standardEncoder) appendString(dst []byte, v reflect.Value) ([]byte, error) {
	text := v.String()
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return s.appendValue(dst, v)
		}
	}
	return append(append(append(dst, '"'), text...), '"'), nil
}

// plainStruct returns the fast encoder of a struct, which uses encoding/json for each field that has
// no fast encoder. It returns nil if fieldsOf cannot list the fields, or if one has omitempty or
// omitzero, because the fast encoder always writes every field.
func (s *standardEncoder) plainStruct(t reflect.Type) encoder {
	fields, ok := fieldsOf(t)
	if !ok || slices.ContainsFunc(fields, func(f field) bool { return f.hasOption }) {
		return nil
	}
	encoders := make([]encoder, len(fields))
	for i, f := range fields {
		if encoders[i] = s.plain(t.Field(f.index).Type); encoders[i] == nil {
			encoders[i] = s.appendValue
		}
	}
	return func(dst []byte, v reflect.Value) (_ []byte, err error) {
		dst = append(dst, '{')
		for i := 0; i < len(fields) && err == nil; i++ {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst, err = encoders[i](append(append(append(dst, '"'), fields[i].name...), `":`...), v.Field(fields[i].index))
		}
		return append(dst, '}'), err
	}
}
