package typedjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strconv"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// Decoder returns a function that decodes valid JSON into a zero T, as json.Unmarshal does. A number in an
// interface value becomes a json.Number.
func Decoder[T any]() func(text []byte, into *T) error {
	t := reflect.TypeFor[T]()
	standard, fast := standardDecoder(t), plainDecoder(t)
	if fast == nil {
		return func(text []byte, into *T) error { return standard(text, into) }
	}
	return func(text []byte, into *T) error {
		if len(text) > 0 && fast(text, reflect.ValueOf(into).Elem()) {
			return nil
		}
		// The fast decoder may have set some fields before it gave up.
		*into = *new(T)
		return standard(text, into)
	}
}

// decoder sets v from a JSON value. It reports false to leave the whole text to encoding/json.
type decoder func(text []byte, v reflect.Value) bool

// plainDecoder returns the fast decoder of t, or nil if only encoding/json can decode that type.
func plainDecoder(t reflect.Type) decoder {
	switch zero := reflect.Zero(t); {
	case !isPlain(t):
		return nil
	case t.Kind() == reflect.Struct:
		return structDecoder(t)
	case t.Kind() == reflect.String:
		return decodeString
	case t.Kind() == reflect.Bool:
		return func(text []byte, v reflect.Value) bool {
			v.SetBool(text[0] == 't')
			return text[0] == 't' || text[0] == 'f'
		}
	case zero.CanInt():
		return func(text []byte, v reflect.Value) bool {
			n, err := strconv.ParseInt(string(text), 10, t.Bits())
			v.SetInt(n)
			return err == nil
		}
	case zero.CanFloat():
		return func(text []byte, v reflect.Value) bool {
			n, err := strconv.ParseFloat(string(text), t.Bits())
			v.SetFloat(n)
			return err == nil
		}
	}
	return nil
}

// decodeString copies a plain string. It passes one with escapes or invalid UTF-8 to encoding/json,
// and reports false for a value that is no string.
func decodeString(text []byte, v reflect.Value) bool {
	if text[0] != '"' || text[len(text)-1] != '"' || bytes.IndexByte(text, '\\') >= 0 || !utf8.Valid(text) {
		return text[0] == '"' && json.Unmarshal(text, v.Addr().Interface()) == nil
	}
	v.SetString(string(text[1 : len(text)-1]))
	return true
}

var errUnusual = errors.New("left to encoding/json")

// structDecoder returns the fast decoder of a struct, or nil if fieldsOf cannot list its fields. The
// decoder ignores unknown members, and gives up at the first member that does not fit its field.
func structDecoder(t reflect.Type) decoder {
	fields, ok := fieldsOf(t)
	if !ok {
		return nil
	}
	decoders := make([]decoder, len(fields))
	for i, f := range fields {
		decoders[i] = memberDecoder(t.Field(f.index).Type)
	}
	return func(text []byte, v reflect.Value) bool {
		return text[0] == '{' && lazyjson.Members(text, func(name, value []byte) error {
			for i := range fields {
				if f := &fields[i]; matches(f.name, name) && !decoders[i](value, v.Field(f.index)) {
					return errUnusual
				}
			}
			return nil
		}) == nil
	}
}

// matches reports whether a JSON member's name selects a field, whose name is ASCII. Like
// encoding/json it ignores case. It first compares the initial letters as a shortcut; the bit 0x20
// makes an ASCII letter lower case. A non-ASCII initial skips that, since it may fold to ASCII.
func matches(field string, name []byte) bool {
	if len(name) == 0 || name[0] < utf8.RuneSelf && name[0]|0x20 != field[0]|0x20 {
		return false
	}
	return field == string(name) || bytes.EqualFold([]byte(field), name)
}

// memberDecoder returns the decoder of a struct's field. Unlike plainDecoder it never returns nil:
// it uses encoding/json for just that field.
func memberDecoder(t reflect.Type) decoder {
	if plain := plainDecoder(t); plain != nil {
		return func(text []byte, v reflect.Value) bool { return text[0] == 'n' || plain(text, v) } // null changes nothing
	}
	standard := standardDecoder(t)
	return func(text []byte, v reflect.Value) bool { return standard(text, v.Addr().Interface()) == nil }
}

// standardDecoder returns a function that decodes with encoding/json. If t can hold an interface
// value, numbers there become json.Number, because a float64 would round them.
func standardDecoder(t reflect.Type) func(text []byte, into any) error {
	if !holdsInterface(t, map[reflect.Type]bool{}) {
		return json.Unmarshal // faster than a json.Decoder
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
