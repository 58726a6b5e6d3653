// Package typedjson converts between Go values and JSON with the results of encoding/json, but faster.
//
// It handles the common case itself: booleans, numbers, strings without escapes, and structs. It passes
// any other part of a value to encoding/json. If anything is unusual or wrong, encoding/json converts
// the whole value again, so the errors are those of that package.
package typedjson

import (
	"encoding"
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// isPlain reports whether the reflect.Kind of t alone decides how encoding/json converts it. That is
// not so for json.Number, or for a type with its own marshal or unmarshal methods.
func isPlain(t reflect.Type) bool {
	custom := []reflect.Type{
		reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.Unmarshaler](),
		reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
	}
	return t != reflect.TypeFor[json.Number]() && !slices.ContainsFunc(custom, reflect.PointerTo(t).Implements)
}

// field is a member of a struct's JSON.
type field struct {
	name  string
	index int
	// hasOption is true for omitempty and omitzero.
	hasOption bool
}

var plainName = regexp.MustCompile(`^[A-Za-z0-9_@.-]+$`)

// fieldsOf returns the members of a struct. It reports false if finding them takes the full rules of
// encoding/json, as for embedded structs, the tag option ",string", and names that differ only in
// case.
func fieldsOf(t reflect.Type) (fields []field, ok bool) {
	for i := range t.NumField() {
		f := t.Field(i)
		tag := f.Tag.Get("json")
		if f.Anonymous {
			return nil, false
		}
		if !f.IsExported() || tag == "-" {
			continue
		}
		name, option, hasOption := strings.Cut(tag, ",")
		if name == "" {
			name = f.Name
		}
		taken := slices.ContainsFunc(fields, func(other field) bool { return strings.EqualFold(other.name, name) })
		if taken || !plainName.MatchString(name) || hasOption && option != "omitempty" && option != "omitzero" {
			return nil, false
		}
		fields = append(fields, field{name, i, hasOption})
	}
	return fields, true
}
