package parquetfile

import (
	"errors"
	"fmt"

	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/redact"
)

const (
	// maxValues limits the values of one row, including those in lists and the nulls.
	maxValues = 1 << 18
	// maxShownName is the number of bytes of an unknown field's name that an error shows.
	maxShownName = 64
)

var (
	errNotObject   = errors.New("the value is not an object")
	errNotList     = errors.New("the value is not a list")
	errRepeatedKey = errors.New("the map has a key twice")
	errTooLarge    = fmt.Errorf("the record has more than %d values; give the field the type any in files.fields",
		maxValues)
)

// levels is the place of a value in Parquet's encoding of nested data.
type levels struct {
	// repetition is the depth of the list in which the value starts a new element, or 0 for a new row.
	repetition int
	// definition counts the optional and repeated ancestors that are present.
	definition int
	// depth counts the lists and maps around the value.
	depth int
}

// shredder splits one JSON object into the values of the columns. Parquet calls this shredding. Each
// value gets its levels, from which a reader rebuilds the nesting.
type shredder struct {
	schema *Schema
	// columns is nil if the values are only checked.
	columns [][]parquet.Value
	// values counts the values of the row so far, for maxValues.
	values int
}

// Check returns an error unless a valid JSON object, without space around it, fits the columns.
func (s *Schema) Check(object []byte) error {
	return (&shredder{schema: s}).record(s.root, object, levels{})
}

func (s *shredder) put(column int, v parquet.Value, at levels) {
	s.values++
	if s.columns != nil {
		s.columns[column] = append(s.columns[column], v.Level(at.repetition, at.definition, column))
	}
}

// putNulls adds a null to each column below n. Parquet needs an entry in each column also for a null
// or empty record, list or map.
func (s *shredder) putNulls(n *node, at levels) {
	for column := n.first; column < n.end; column++ {
		s.put(column, parquet.Value{}, at)
	}
}

// value adds the JSON value of n, which is nil for a missing field. parent has the levels of the
// enclosing value. Every node is optional, so a value that is present raises the definition level.
func (s *shredder) value(n *node, value []byte, parent levels) error {
	at := parent
	at.definition++
	switch {
	case s.values >= maxValues:
		return errTooLarge
	case value == nil || value[0] == 'n':
		s.putNulls(n, parent)
		return nil
	case n.leaf != nil:
		v, ok := s.parseLeaf(n, value)
		if !ok {
			return fmt.Errorf("the value does not fit the type %s; set another type in files.fields", n.leaf.name)
		}
		s.put(n.first, v, at)
		return nil
	case n.kind == schema.Record:
		return s.record(n, value, at)
	}
	return s.repeated(n, value, at)
}

// parseLeaf converts the value of a column, and reports whether it fits. In a column of quotients, a
// value that does not fit is rounded and tried again.
func (s *shredder) parseLeaf(n *node, value []byte) (parquet.Value, bool) {
	v, fits := n.leaf.parse(value)
	if fits || !n.rounds {
		return v, fits
	}

	v, fits = n.leaf.parse(roundDecimal(value, n.scale))
	if fits && s.schema.Rounded != nil {
		s.schema.Rounded(n.name, n.scale)
	}
	return v, fits
}

// record adds the members of an object in the order of the columns. A missing member is null. A
// member without a column is ignored if it is null. Otherwise it is passed to Schema.leftOut, or is
// an error if that is nil.
func (s *shredder) record(n *node, object []byte, at levels) error {
	if object[0] != '{' {
		return errNotObject
	}
	found := make([][]byte, len(n.children))
	err := lazyjson.Members(object, func(name, value []byte) error {
		switch i, known := n.byName[string(name)]; {
		case known:
			found[i] = value
		case value[0] == 'n':
		case s.schema.leftOut == nil:
			field := redact.Wrap(fmt.Errorf("%q", clip.Middle(string(name), maxShownName)))
			return fmt.Errorf("the field %w has no column; add it to files.fields", field)
		default:
			s.schema.leftOut(name)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for i, child := range n.children {
		if err := s.value(child, found[i], at); err != nil {
			return fmt.Errorf("field %s: %w", child.name, err)
		}
	}
	return nil
}

// repeated adds a list or a map. Its first element keeps the repetition level of the enclosing
// value, and each further one has the depth of this list. An empty list or map adds nulls, at a
// definition level that tells it from a null one.
func (s *shredder) repeated(n *node, value []byte, at levels) (err error) {
	next, before := levels{at.repetition, at.definition + 1, at.depth + 1}, s.values
	element := func(value []byte) error {
		err := s.value(n.children[0], value, next)
		next.repetition = next.depth
		return err
	}
	switch {
	case n.kind == schema.List && value[0] != '[':
		return errNotList
	case n.kind == schema.List:
		err = lazyjson.Elements(value, element)
	case value[0] != '{':
		return errNotObject
	default:
		seen := map[string]bool{} // a repeated key would make some readers refuse the whole file
		err = lazyjson.Members(value, func(name, value []byte) error {
			key := string(name)
			if seen[key] {
				return errRepeatedKey
			}
			seen[key] = true
			s.put(n.first, parquet.ByteArrayValue([]byte(key)), next)
			return element(value)
		})
	}
	if s.values == before {
		s.putNulls(n, at)
	}
	return err
}
