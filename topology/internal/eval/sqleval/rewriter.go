package sqleval

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// A value of ROW, ARRAY or MAP is held as JSON in a normal form, in which equal values have equal
// texts; see nested.go. A record may spell it otherwise, and a CAST may change the types inside it.
// This file writes such a value again, member by member.

// rewriter writes nested values in their normal form. It belongs to one goroutine.
type rewriter struct {
	// change casts each scalar inside the value. It is nil for a value that is only read.
	change conversion
	// text is the memory of the result.
	text []byte
	// fields and entries are stacks with the members of each ROW and MAP in progress.
	fields  [][]byte
	entries []entry
}

// entry is a member of a MAP: its unquoted name, and the JSON of its value.
type entry struct{ key, text []byte }

// read converts v, which must not be null, to the normal form of the nested type l. If v is already
// in that form, it returns v without a copy.
func (w *rewriter) read(v row.Value, l *layout) (row.Value, error) {
	if v.Kind() == row.IsJSON && l.isNormal(v.Text()) {
		return v, nil
	}
	return w.rewrite(v, l, l)
}

// rewrite reads v as a value of the type from, and writes it as a value of the type to. The result
// is valid until the next call. The size limit maxNested does not count the closing bracket.
func (w *rewriter) rewrite(v row.Value, from, to *layout) (row.Value, error) {
	w.text, w.fields, w.entries = slices.Grow(w.text[:0], len(v.Text())), w.fields[:0], w.entries[:0]
	if err := w.nested(v, from, to); err != nil {
		return null, err
	}
	if len(w.text) > maxNested+len("]") {
		return null, errNestedSize
	}
	return row.FromJSON(w.text)
}

// nested appends an ARRAY, a MAP or a ROW. It fails unless v is a JSON array for an ARRAY, or a
// JSON object for the other two.
func (w *rewriter) nested(v row.Value, from, to *layout) error {
	fits := v.Kind() == row.IsJSON && (v.Text()[0] == '[') == (to.Kind == types.Array)
	switch {
	case !fits && from.Kind == types.Variant:
		return &variantCastError{jsonTypeOf(v), to.Type}
	case !fits:
		return cannotRead(v, from.Type)
	case from.Kind == types.Variant:
		return w.nested(v, from.shapedAs(to), to)
	case from.Kind == types.Array:
		return w.array(v.Text(), from.members[0], to.members[0])
	case from.Kind == types.Map:
		return w.mapping(v.Text(), from, to)
	}
	return w.row(v.Text(), from, to)
}

// member appends one part of a nested value. An empty text, as for a missing field, gives null.
// Without a cast, a normal text is copied and a small decimal is rounded directly. Any other part
// is decoded, converted and encoded again.
func (w *rewriter) member(text []byte, from, to *layout) error {
	if len(w.text) > maxNested {
		return errNestedSize
	}
	if w.change == nil && from.isNormal(text) {
		w.text = append(w.text, text...)
		return nil
	}
	if w.change == nil && from.Kind == types.Decimal {
		if number, ok := parseDecimal(text, from.Type); ok {
			w.text = number.Append(w.text)
			return nil
		}
	}

	v, err := row.FromJSON(text)
	switch {
	case err != nil, v.IsNull():
	case to.IsNested():
		return w.nested(v, from, to)
	default:
		v, err = w.scalar(v, from, to)
	}
	if err == nil {
		w.text, err = v.AppendJSON(w.text)
	}
	return err
}

// scalar reads v as a value of the type from. If w has a cast, it then casts v to the type to.
func (w *rewriter) scalar(v row.Value, from, to *layout) (row.Value, error) {
	v, err := from.convert(v)
	if err != nil || w.change == nil {
		return v, err
	}
	return w.change(v, from.Type, to.Type)
}

func (w *rewriter) array(text []byte, from, to *layout) error {
	w.text = append(w.text, '[')
	err := lazyjson.Elements(text, func(element []byte) error {
		err := w.member(element, from, to)
		w.text = append(w.text, ',')
		return err
	})
	w.text = closed(w.text, ']')
	return err
}

// closed appends a bracket in place of the comma after the last member.
func closed(text []byte, bracket byte) []byte {
	return append(bytes.TrimSuffix(text, []byte(",")), bracket)
}

// mapping appends a MAP, sorted by key. If a key occurs several times, its last value wins. JSON
// holds each key as a member name, so a key that is not a string, such as a number, is parsed, cast
// and spelled in its normal form first.
func (w *rewriter) mapping(text []byte, from, to *layout) error {
	base := len(w.entries)
	renames := from.HasTypedKeys() || to.HasTypedKeys()
	err := lazyjson.Members(text, func(key, value []byte) (err error) {
		if renames {
			key, err = convertName(key, from.Key(), to.Key())
		}
		w.entries = append(w.entries, entry{key, value})
		return err
	})
	all := w.entries[base:]
	slices.SortStableFunc(all, func(a, b entry) int { return bytes.Compare(a.key, b.key) })

	w.text = append(w.text, '{')
	for i := 0; i < len(all) && err == nil; i++ {
		if i+1 == len(all) || !bytes.Equal(all[i].key, all[i+1].key) {
			w.text = append(lazyjson.AppendQuoted(w.text, all[i].key), ':')
			err = w.member(all[i].text, from.members[0], to.members[0])
			w.text = append(w.text, ',')
		}
	}
	w.text = closed(w.text, '}')
	w.entries = w.entries[:base]
	return err
}

// row appends a ROW with all the fields of its type, in their order. It finds each field by its
// name in from.names, and writes it with the name at the same position in to.names. Other members
// of the object are dropped.
func (w *rewriter) row(text []byte, from, to *layout) error {
	base := len(w.fields)
	w.fields = append(w.fields, make([][]byte, len(from.names))...)
	if err := lazyjson.Fields(text, from.names, w.fields[base:]); err != nil {
		return err
	}

	// to.leads has the text before the value of each field, such as {"a": and ,"b":. A ROW without
	// fields has no such text, so its opening brace must be written here.
	if len(from.names) == 0 {
		w.text = append(w.text, '{')
	}
	for i, field := range w.fields[base:] {
		w.text = append(w.text, to.leads[i]...)
		if err := w.member(field, from.members[i], to.members[i]); err != nil {
			return fmt.Errorf("%s: %w", from.names[i], err)
		}
	}
	w.text = append(w.text, '}')
	w.fields = w.fields[:base]
	return nil
}
