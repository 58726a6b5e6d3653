package weir

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/weirstream/weir/topology/invoke"
)

// decoderOf returns a function that decodes JSON into a T and keeps the digits of numbers.
func decoderOf[T any]() func(text []byte, into any) error {
	if !holdsInterface(reflect.TypeFor[T](), map[reflect.Type]bool{}) {
		return json.Unmarshal // faster than a Decoder
	}
	return func(text []byte, into any) error {
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		return d.Decode(into)
	}
}

// holdsInterface reports whether a value of type t can contain an interface value.
func holdsInterface(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return holdsInterface(t.Elem(), seen)
	case reflect.Struct:
		for i := range t.NumField() {
			if holdsInterface(t.Field(i).Type, seen) {
				return true
			}
		}
		return false
	default:
		return t.Kind() == reflect.Interface
	}
}

// encoder writes the JSON values of one invocation, and remembers the first error.
type encoder struct {
	json *json.Encoder
	// buf holds the values so far. They stay valid when it grows, because append leaves the old array.
	buf []byte
	err error
}

// maxEncoderBuffer is the size from which an encoder starts a new buffer, so that it does not keep
// the memory of a large invocation or of states that were replaced.
const maxEncoderBuffer = invoke.MaxStateBytes

func (e *encoder) reset() {
	if e.json == nil {
		e.json = json.NewEncoder(e)
		e.json.SetEscapeHTML(false)
	}
	if e.buf, e.err = e.buf[:0], nil; cap(e.buf) > maxEncoderBuffer {
		e.buf = nil
	}
}

// Write implements io.Writer.
func (e *encoder) Write(text []byte) (int, error) {
	e.buf = append(e.buf, text...)
	return len(text), nil
}

// encode returns the JSON of value, which is valid until reset. what names the value in an error.
func (e *encoder) encode(what string, value any) []byte {
	if e.err != nil {
		return nil
	}
	if len(e.buf) > maxEncoderBuffer {
		e.buf = nil
	}
	start := len(e.buf)
	if err := e.json.Encode(value); err != nil {
		e.err = fmt.Errorf("%s has no JSON form: %w", what, err)
		return nil
	}
	return e.buf[start : len(e.buf)-1] // without the newline
}
