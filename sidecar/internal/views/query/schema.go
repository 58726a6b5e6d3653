// Package query turns the keys and filters of requests into ranges of a view's index. It does no I/O.
//
// An order is a way in which the rows are sorted: by the key, or by a secondary index. Package
// sortkey encodes the values. The text in a request can have several meanings, which are the
// encodings that it may stand for: in a column without a type, 17 is a string or a number.
package query

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sidecar/internal/views/sortkey"
)

// maxRanges limits the keys or ranges of one request. In a column without a type, the text 17 can
// mean a string or a number, so each such column can double their number.
const maxRanges = 256

// Order is the key of a view or one of its indexes.
type Order struct {
	// Prefix identifies the order. Each row has an entry in each order, whose bytes begin with
	// Prefix and the row's encoded values in the order's columns; see Encoder.
	Prefix []byte
	// Names lists the columns by which the order sorts.
	Names []string
	kinds []viewdef.Kind
}

// Values returns the JSON of the order's columns in a row. A missing column is null.
func (o *Order) Values(row []byte) [][]byte {
	values := make([][]byte, len(o.Names))
	_ = lazyjson.Fields(row, o.Names, values) // rows come from a viewdef.Decoder, so they are valid JSON
	for i := range values {
		if values[i] == nil {
			values[i] = []byte("null")
		}
	}
	return values
}

// Encoder encodes rows for one order. One goroutine may use it.
type Encoder struct {
	order  *Order
	finder *lazyjson.Finder
	values [][]byte
}

// NewEncoder returns an encoder for the order.
func (o *Order) NewEncoder() *Encoder {
	return &Encoder{order: o, finder: lazyjson.NewFinder(o.Names), values: make([][]byte, len(o.Names))}
}

// Append appends the order's prefix and the encoded columns of a row. A missing column is null.
func (e *Encoder) Append(dst, row []byte) []byte {
	_ = e.finder.Fields(row, e.values) // rows come from a viewdef.Decoder, so they are valid JSON
	dst = append(dst, e.order.Prefix...)
	for i, value := range e.values {
		dst = sortkey.Append(dst, e.order.kinds[i], value)
	}
	return dst
}

// Schema has the orders of a view. It is immutable.
type Schema struct {
	View    *viewdef.View
	Key     *Order
	Indexes []*Order
}

// NewSchema returns the schema of v.
func NewSchema(v *viewdef.View) *Schema {
	s := &Schema{View: v}
	s.Key = s.newOrder(0, namesOf(v.Key))
	for i, names := range v.Indexes {
		s.Indexes = append(s.Indexes, s.newOrder(i+1, names))
	}
	return s
}

// newOrder returns an order by the named columns. number becomes its prefix, and is 0 for the key.
func (s *Schema) newOrder(number int, names []string) *Order {
	o := &Order{Prefix: binary.AppendUvarint(nil, uint64(number)), Names: names}
	for _, name := range names {
		column, _ := s.column(name)
		o.kinds = append(o.kinds, sortkey.KindOf(column))
	}
	return o
}

func namesOf(columns []viewdef.Column) (names []string) {
	for _, c := range columns {
		names = append(names, c.Name)
	}
	return names
}

// column returns the column with a name. If none is declared, it returns one without a type.
func (s *Schema) column(name string) (c viewdef.Column, declared bool) {
	i := slices.IndexFunc(s.View.Columns, func(c viewdef.Column) bool { return c.Name == name })
	if i < 0 {
		return viewdef.Column{Name: name}, false
	}
	return s.View.Columns[i], true
}

func (s *Schema) unknownColumn(name string) error {
	names := namesOf(s.View.Columns)
	return fmt.Errorf("view %s has no column %.80q; a filter is COLUMN=VALUE, or has .eq, .gt, .gte, .lt, .lte or "+
		".prefix after one of %s%s", s.View.Name, name, strings.Join(names, ", "), nearest.Hint(name, names))
}

// AppendKey appends the key under which a row is stored. values has the JSON of its key columns.
func (s *Schema) AppendKey(dst []byte, values []json.RawMessage) []byte {
	dst = append(dst, s.Key.Prefix...)
	for i, value := range values {
		dst = sortkey.Append(dst, s.Key.kinds[i], value)
	}
	return dst
}

// Key lists the encoded keys that the key in a request can mean. A lookup tries them in this order,
// and returns the first row that it finds.
type Key [][]byte

// ParseKey reads one valid JSON value for each column of the key. A JSON string is parsed according
// to the column's type, so "17" is accepted for a number. All values from a URL path arrive as
// strings.
func (s *Schema) ParseKey(values []json.RawMessage) (Key, error) {
	if len(values) != len(s.Key.Names) {
		return nil, fmt.Errorf("the key of view %s is (%s), but the number of values is %d; write a slash in a path's "+
			"value as %%2F", s.View.Name, strings.Join(s.Key.Names, ", "), len(values))
	}

	keys := Key{s.Key.Prefix}
	for i, value := range values {
		meanings, err := parseJSON(s.View.Key[i], value)
		if err != nil {
			return nil, err
		}
		keys = product(keys, meanings)
		if len(keys) > maxRanges {
			return nil, fmt.Errorf("the key has more than %d meanings; send its numbers as JSON numbers", maxRanges)
		}
	}
	return keys, nil
}

// parseJSON returns the encodings that a JSON value can mean in the column c. The first byte tells
// the JSON type: only null begins with 'n'.
func parseJSON(c viewdef.Column, value []byte) ([][]byte, error) {
	switch {
	case value[0] == '"':
		text, _ := lazyjson.Unquote(nil, value) // the value is valid JSON
		return parseText(c, string(text))
	case value[0] == 'n' || c.Kind == viewdef.Any:
		return [][]byte{sortkey.Append(nil, c.Kind, value)}, nil
	case value[0] == '{' || value[0] == '[':
		return nil, fmt.Errorf("column %s: expected a plain value, got %.80s", c.Name, value)
	}
	return parseText(c, string(value))
}

// parseText returns the encodings that a text can mean in the column c, or an error that names the
// expected type.
func parseText(c viewdef.Column, text string) ([][]byte, error) {
	if meanings := sortkey.Parse(sortkey.KindOf(c), text); meanings != nil {
		return meanings, nil
	}
	expected := map[viewdef.Kind]string{
		viewdef.Number: "a number", viewdef.Bool: "true or false", viewdef.Timestamp: "a time such as 2026-01-31T08:00:00Z",
		sortkey.Date: "a date such as 2026-01-31", sortkey.TimeOfDay: "a time of day such as 08:00:00",
	}
	return nil, fmt.Errorf("column %s: expected %s, got %.80q", c.Name, expected[sortkey.KindOf(c)], text)
}

// product returns the concatenation of each head with each tail.
func product(heads, tails [][]byte) (all [][]byte) {
	for _, head := range heads {
		for _, tail := range tails {
			all = append(all, slices.Concat(head, tail))
		}
	}
	return all
}
