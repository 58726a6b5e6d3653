// Package shred turns the records of a sink's topic into the rows of an Iceberg table. Parquet
// calls this shredding: each value gets the levels from which a reader rebuilds the nesting.
package shred

import (
	"errors"
	"fmt"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/files/parquetfile"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/columns"
	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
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
	errRequired    = errors.New("the value is null or missing, but the table's column is required")
	errRepeatedKey = errors.New("the map has a key twice")
	errTooLarge    = fmt.Errorf("the record has more than %d values", maxValues)
)

// Shredder belongs to one goroutine at a time. Its results are valid until its next call.
type Shredder struct {
	// LeftOut is called for each field that is not declared, and so is not written.
	LeftOut func(field []byte)

	target *iceberg.Target
	root   *node
	key    []*node
	// columns has the values of the present row by leaf, and values counts them.
	columns [][]parquet.Value
	values  int
	row     parquet.Row
	// keyParts has the JSON of each key column of the present record, and keyValues their values.
	keyParts  [][]byte
	keyValues parquet.Row
	keyText   []byte
}

type node struct {
	*datafile.Node
	// field is the name of the node in records, or empty if the job does not write the column.
	field    string
	children []*node
	byName   map[string]int
	// found has the JSON of each child of the struct that is being shredded.
	found [][]byte
	// parse is nil for a nested type.
	parse parquetfile.Parser
	// fallback is the default of a column that the job does not write, or null.
	fallback parquet.Value
}

// New returns the Shredder for a table whose schema needs no columns.Evolve.
func New(layout *datafile.Layout, t *iceberg.Target) *Shredder {
	s := &Shredder{target: t, LeftOut: func([]byte) {}, columns: make([][]parquet.Value, len(layout.Leaves))}
	s.root = s.newNode(layout, layout.Root, &schema.Type{Kind: schema.Record, Fields: t.Fields})
	for _, name := range t.Key {
		s.key = append(s.key, s.root.children[s.root.byName[name]])
	}
	return s
}

// newNode returns the node of a column. written is the job's type for it, and may be nil.
func (s *Shredder) newNode(layout *datafile.Layout, column *datafile.Node, written *schema.Type) *node {
	n := &node{Node: column}
	if written == nil {
		written = &schema.Type{}
	}
	record, isStruct := column.Type.(*ice.StructType)
	if !isStruct {
		for _, child := range column.Children {
			n.children = append(n.children, s.newNode(layout, child, written.Element))
		}
		if len(n.children) == 0 {
			n.parse = newParser(layout.Leaves[column.First], written.Quotient, s.target.CutsTimes)
		}
		return n
	}

	fields := make([]schema.Field, len(column.Children))
	for _, f := range written.Fields {
		fields[columns.Find(record.FieldList, f.Name)] = f
	}
	n.byName, n.found = map[string]int{}, make([][]byte, len(fields))
	for i, f := range fields {
		child := s.newNode(layout, column.Children[i], f.Type)
		// A record from before an edit of the job may have a field that only the table still knows.
		child.field = f.Name
		if f.Type == nil && !s.target.Declared {
			child.field = child.Name
		}
		if f.Type == nil {
			child.fallback = datafile.Default(child.Type, child.WriteDefault)
		}
		if child.field != "" {
			n.byName[child.field] = i
		}
		n.children = append(n.children, child)
	}
	return n
}

// Row returns the row for the value of a record. If the table has a key, it must follow a
// successful call of Key for that record.
func (s *Shredder) Row(value []byte) (parquet.Row, error) {
	for i := range s.columns {
		s.columns[i] = s.columns[i][:0]
	}
	s.values = 0
	// The functions that walk over members and parse values all trust their input.
	value, err := lazyjson.Value(value)
	if err != nil {
		return nil, fmt.Errorf("the value is not valid JSON: %w", redact.Wrap(err))
	}
	if value[0] != '{' {
		return nil, errNotObject
	}
	if err := s.find(s.root, value); err != nil {
		return nil, err
	}
	s.fillKey()
	if err := s.fields(s.root, levels{}); err != nil {
		return nil, err
	}

	s.row = s.row[:0]
	for _, values := range s.columns {
		s.row = append(s.row, values...)
	}
	return s.row, s.checkKey()
}

// Value returns the value that the last row has in a leaf outside of lists and maps.
func (s *Shredder) Value(leaf int) parquet.Value { return s.columns[leaf][0] }

// levels is the place of a value in Parquet's encoding. depth counts the lists and maps around it.
type levels struct{ repetition, definition, depth int }

func (s *Shredder) put(leaf int, v parquet.Value, at levels) {
	s.values++
	s.columns[leaf] = append(s.columns[leaf], v.Level(at.repetition, at.definition, leaf))
}

func (s *Shredder) putNulls(n *node, at levels) {
	for leaf := n.First; leaf < n.End; leaf++ {
		s.put(leaf, parquet.Value{}, at)
	}
}

func isNull(value []byte) bool { return value == nil || value[0] == 'n' }

// find sets n.found to the members of an object.
func (s *Shredder) find(n *node, object []byte) error {
	clear(n.found)
	next := 0
	return lazyjson.Members(object, func(name, value []byte) error {
		// Members usually have the order of the columns.
		i, known := next, next < len(n.children) && len(name) > 0 && n.children[next].field == string(name)
		if !known {
			i, known = n.byName[string(name)]
		}
		switch {
		case known:
			n.found[i], next = value, i+1
		case isNull(value):
		case s.target.Declared:
			s.LeftOut(name)
		default:
			field := redact.Wrap(fmt.Errorf("%q", clip.Middle(string(name), maxShownName)))
			return fmt.Errorf("the field %w has no column; declare the sink's fields", field)
		}
		return nil
	})
}

func (s *Shredder) fields(n *node, at levels) error {
	for i, child := range n.children {
		if err := s.value(child, n.found[i], at); err != nil {
			return fmt.Errorf("column %s: %w", child.Name, err)
		}
	}
	return nil
}

// value adds the JSON value of n, which is nil for a missing field. at has the levels of its
// parent.
func (s *Shredder) value(n *node, value []byte, at levels) error {
	switch {
	case s.values >= maxValues:
		return errTooLarge
	case value == nil && !n.fallback.IsNull():
		if !n.Required {
			at.definition++
		}
		s.put(n.First, n.fallback, at)
		return nil
	case isNull(value) && n.Required:
		return errRequired
	case isNull(value):
		s.putNulls(n, at)
		return nil
	case !n.Required:
		at.definition++
	}

	switch _, isList := n.Type.(*ice.ListType); {
	case n.parse != nil:
		v, err := n.convert(value)
		s.put(n.First, v, at)
		return err
	case isList && value[0] != '[':
		return errNotList
	case !isList && value[0] != '{':
		return errNotObject
	case n.byName == nil:
		return s.repeated(n, value, at)
	}
	if err := s.find(n, value); err != nil {
		return err
	}
	return s.fields(n, at)
}

func (n *node) convert(value []byte) (parquet.Value, error) {
	v, fits := n.parse(value)
	if !fits {
		return parquet.Value{}, fmt.Errorf("the value does not fit the table's type %s", n.Type)
	}
	return v, nil
}

// repeated adds a list or a map. Its first element keeps the repetition level of its parent.
func (s *Shredder) repeated(n *node, value []byte, at levels) (err error) {
	next, before := levels{at.repetition, at.definition + 1, at.depth + 1}, s.values
	element := func(value []byte) error {
		err := s.value(n.children[len(n.children)-1], value, next)
		next.repetition = next.depth
		return err
	}
	if len(n.children) == 1 {
		err = lazyjson.Elements(value, element)
	} else {
		keys, seen := n.children[0], map[string]bool{}
		err = lazyjson.Members(value, func(name, value []byte) error {
			if err := s.value(keys, keys.fromText(nil, name), next); err != nil {
				return err
			}
			added := s.columns[keys.First]
			key := string(added[len(added)-1].Bytes())
			if seen[key] {
				return errRepeatedKey
			}
			seen[key] = true
			return element(value)
		})
	}
	if s.values == before {
		s.putNulls(n, at)
	}
	return err
}
