package view

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// The SQL compiler generates names for some fields, such as those of aggregates. This file replaces
// them in the JSON of a row by names that a user recognizes; see View.showingFormulas.

// memberNames returns the name under which a stored field is shown.
type memberNames func(field string) string

// appendValue appends a JSON value with its members renamed, at any depth.
func (shown memberNames) appendValue(dst, value []byte) []byte {
	switch {
	case bytes.IndexByte(value, '$') < 0: // each generated name has one
		return append(dst, value...)
	case value[0] == '{':
		return shown.appendObject(dst, value)
	case value[0] == '[':
		return shown.appendArray(dst, value)
	}
	return append(dst, value...)
}

// appendObject appends an object with its members renamed. A member keeps its stored name if
// another member has the new one.
func (shown memberNames) appendObject(dst, object []byte) []byte {
	var names []string
	var values [][]byte
	err := lazyjson.Members(object, func(name, value []byte) error {
		names, values = append(names, string(name)), append(values, value)
		return nil
	})
	if err != nil {
		return append(dst, object...)
	}

	dst = append(dst, '{')
	for i, stored := range names {
		if name := shown(stored); name != stored && !slices.Contains(names, name) {
			names[i] = name
		}
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(lazyjson.AppendQuoted(dst, []byte(names[i])), ':')
		dst = shown.appendValue(dst, values[i])
	}
	return append(dst, '}')
}

func (shown memberNames) appendArray(dst, array []byte) []byte {
	var elements [][]byte
	err := lazyjson.Elements(array, func(element []byte) error {
		elements = append(elements, shown.appendValue(nil, element))
		return nil
	})
	if err != nil {
		return append(dst, array...)
	}
	return fmt.Appendf(dst, "[%s]", bytes.Join(elements, []byte(",")))
}
