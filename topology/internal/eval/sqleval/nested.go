package sqleval

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// A nested value is JSON in which equal values have equal texts. A ROW has all its fields in the
// order of its type, a MAP is sorted by name, and each scalar has the form of its type.

var nested = map[string]builder{
	"ARRAY": withNulls(array), "MAP": newMap, "NAMED_ROW": withNulls(namedRow), "ITEM": typed(item),
	"CARDINALITY": plain(cardinality), "ARRAY_CONTAINS": contains, "SPLIT": plain(split),
	"JSON_OBJECT": document, "JSON_ARRAY": document,
}

const maxNested = 16 << 20

var errNestedSize = errors.New("the ARRAY, MAP or ROW is larger than 16MiB")

// composer writes a JSON array or object, and keeps its first error.
type composer struct {
	isObject bool
	// text has a comma before each entry.
	text []byte
	err  error
}

// add appends a value. An array ignores name.
func (c *composer) add(name string, v row.Value) {
	if c.err != nil {
		return
	}
	c.text = append(c.text, ',')
	if c.isObject {
		c.text = append(lazyjson.AppendQuoted(c.text, []byte(name)), ':')
	}
	c.text, c.err = v.AppendJSON(c.text)
	if len(c.text) > maxNested {
		c.err = errNestedSize
	}
}

// value returns the finished array or object. The opening bracket replaces the first comma.
func (c *composer) value() (row.Value, error) {
	if c.err != nil {
		return null, c.err
	}
	brackets := "[]"
	if c.isObject {
		brackets = "{}"
	}
	if len(c.text) == 0 {
		return row.FromJSON([]byte(brackets))
	}
	c.text[0] = brackets[0]
	return row.FromJSON(append(c.text, brackets[1]))
}

// entries visits the members of an object or the elements of an array. name is nil for an element.
func entries(v row.Value, visit func(name, text []byte) error) error {
	switch {
	case v.IsNull():
		return nil
	case v.Text()[0] == '{':
		return lazyjson.Members(v.Text(), visit)
	}
	return lazyjson.Elements(v.Text(), func(text []byte) error { return visit(nil, text) })
}

// parse reads JSON as a scalar type. An empty text gives null.
func parse(text []byte, t types.Type) (row.Value, error) {
	v, err := row.FromJSON(text)
	if err != nil || v.IsNull() {
		return null, err
	}
	return convert(v, t)
}

// fieldReader finds the fields of objects of one ROW type. It belongs to one goroutine.
type fieldReader struct {
	names []string
	// texts is scratch memory.
	texts [][]byte
}

func newFieldReader(members []types.Member) fieldReader {
	r := fieldReader{make([]string, len(members)), make([][]byte, len(members))}
	for i, m := range members {
		r.names[i] = m.Name
	}
	return r
}

// visit calls f for each field of object, including the missing ones.
func (r fieldReader) visit(object []byte, f func(i int, text []byte) error) error {
	if err := lazyjson.Fields(object, r.names, r.texts); err != nil {
		return err
	}
	for i, text := range r.texts {
		if err := f(i, text); err != nil {
			return columnerror.Wrap(r.names[i], err)
		}
	}
	return nil
}

// bufferFor returns an empty text for a composer, which usually has room for the values.
func bufferFor(values []row.Value) []byte {
	size := 0
	for _, v := range values {
		size += len(v.Text()) + 8
	}
	return make([]byte, 0, min(size, maxNested))
}

func array(values []row.Value) (row.Value, error) {
	c := composer{text: bufferFor(values)}
	for _, v := range values {
		c.add("", v)
	}
	return c.value()
}

// namedRow builds a ROW from alternating names and values, and keeps their order.
func namedRow(pairs []row.Value) (row.Value, error) {
	c := composer{isObject: true, text: bufferFor(pairs)}
	for pair := range slices.Chunk(pairs, 2) {
		c.add(string(pair[0].Text()), pair[1])
	}
	return c.value()
}

// mapping builds a MAP from alternating string keys and values. The last value of a key wins.
func mapping(pairs []row.Value) (row.Value, error) {
	keys := make([]int, 0, 16)
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i].IsNull() {
			return null, errors.New("a key is null; give it a value with COALESCE")
		}
		keys = append(keys, i)
	}
	slices.SortFunc(keys, func(i, j int) int { return cmp.Or(bytes.Compare(pairs[i].Text(), pairs[j].Text()), j-i) })
	keys = slices.CompactFunc(keys, func(i, j int) bool { return bytes.Equal(pairs[i].Text(), pairs[j].Text()) })

	c := composer{isObject: true, text: bufferFor(pairs)}
	for _, i := range keys {
		c.add(string(pairs[i].Text()), pairs[i+1])
	}
	return c.value()
}

// item builds v[0][v[1]]: an element of an ARRAY, counted from 1, or a member of a MAP or a ROW.
// Of a VARIANT, it takes either.
func item(e *expr.Expr) body {
	result := layoutOf(e.Type)
	if of := e.Args[0].Type; of.HasTypedKeys() {
		return valueOfKey(of.Key(), result)
	}
	return func(v []row.Value) (row.Value, error) {
		// The index is clamped so that it fits into an int. No array has an element 0 or maxNested,
		// so an index that was clamped still gives null.
		s := step{index: int(min(max(v[1].Int(), 0), maxNested)) - 1}
		if v[1].Kind() == row.IsString {
			s.name = []string{string(v[1].Text())}
		}
		return result.parse(partOf(v[0], s))
	}
}

func cardinality(v []row.Value) (row.Value, error) {
	var n int64
	err := entries(v[0], func(_, _ []byte) error {
		n++
		return nil
	})
	return row.OfInt(n), err
}

// contains builds ARRAY_CONTAINS(array, value). A null value matches a null element, and only a
// null array gives null.
func contains(e *expr.Expr, args []Eval) (Eval, error) {
	elements := layoutOf(e.Args[0].Type.Element())
	return call(args, false, func(v []row.Value) (row.Value, error) {
		found := false
		err := entries(v[0], func(_, text []byte) error {
			element, err := elements.parse(text)
			found = found || element == v[1] || equal(element, v[1])
			return err
		})
		return unlessNull(v[:1], found), err
	}), nil
}

// split is SPLIT(text, separator).
func split(v []row.Value) (row.Value, error) {
	var c composer
	for part := range bytes.SplitSeq(v[0].Text(), v[1].Text()) {
		c.add("", row.OfText(part))
	}
	return c.value()
}

// document builds JSON_OBJECT or JSON_ARRAY. The first argument is true for NULL ON NULL, and false
// if null values are left out. The entries follow, each of width arguments: a key and a value for
// an object, and only a value for an array.
func document(e *expr.Expr, args []Eval) (Eval, error) {
	width, compose := 1, array
	if e.Name == "JSON_OBJECT" {
		width, compose = 2, mapping
	}
	args = slices.Clone(args)
	// This loop wraps the evaluator of each value, and skips the keys. A value that is JSON text
	// already is embedded without quotes. In any other value, times and bytes become text.
	for i := width; i < len(args); i += width {
		arg, l := e.Args[i], layoutOf(e.Args[i].Type)
		args[i] = then(args[i], func(v row.Value) (row.Value, error) {
			if givesJSON(arg) {
				return row.FromJSON(v.Text())
			}
			return l.written(v, []byte("T"))
		})
	}
	return call(args, false, func(v []row.Value) (row.Value, error) {
		kept := v[1:1] // it overwrites only entries that the loop has passed
		for entry := range slices.Chunk(v[1:], width) {
			if v[0].Bool() || !entry[width-1].IsNull() {
				kept = append(kept, entry...)
			}
		}
		result, err := compose(kept)
		return row.OfText(result.Text()), err
	}), nil
}
