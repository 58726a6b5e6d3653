package parquetfile

import (
	"errors"
	"fmt"
	"slices"

	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// maxValues limits the values of one row, including those in lists and the nulls.
const maxValues = 1 << 18

var (
	errNotObject   = errors.New("the value is not an object")
	errNotList     = errors.New("the value is not a list")
	errRequired    = errors.New("the value is null or missing, but the table's column is required")
	errRepeatedKey = errors.New("the map has a key twice")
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

// Shredder splits JSON objects into the values of the columns. Parquet calls this shredding. Each
// value gets its levels, from which a reader rebuilds the nesting.
//
// A Shredder belongs to one goroutine at a time. Its results are valid until the next call of Shred.
type Shredder struct {
	policy Policy
	root   *node
	kinds  []parquet.Kind
	row    packer
	// plain and keyJSON are buffers for one value.
	plain, keyJSON []byte
}

// node is a Node with the memory that one Shredder needs for it.
type node struct {
	Node
	children []*node
	// members is nil unless the node is a record.
	members *members
	keys    keySet
}

// NewShredder returns a Shredder for the rows that the record root describes.
func NewShredder(root *Node, policy Policy) *Shredder {
	s := &Shredder{policy: policy, kinds: make([]parquet.Kind, root.End), row: packer{latest: make([]extent, root.End)}}
	s.root = s.newNode(root)
	return s
}

func (s *Shredder) newNode(described *Node) *node {
	n := &node{Node: *described}
	for _, child := range n.Children {
		n.children = append(n.children, s.newNode(child))
	}
	switch n.Shape {
	case Record:
		n.members = newMembers(described)
	case Leaf:
		s.kinds[n.First] = n.Kind
	}
	return n
}

// Validate has the results of lazyjson.Value. If the next call of Shred gets the result, unchanged,
// it needs no scan of its own.
func (s *Shredder) Validate(text []byte) ([]byte, error) {
	if _, _, ok := s.root.members.lister.List(text); ok {
		return text, nil
	}
	return lazyjson.Value(text)
}

// Shred returns the packed row for valid JSON without space around it, or the reason why that does
// not fit the columns. substitutes may have the JSON for each child of the root that is null or missing.
func (s *Shredder) Shred(object []byte, substitutes [][]byte) ([]byte, error) {
	s.row.reset()
	err := s.record(s.root, object, substitutes, levels{})
	return s.row.packed, err
}

// Value returns the value that the last row has in a column outside of lists and maps.
func (s *Shredder) Value(column int) parquet.Value {
	if plain := s.row.last(column); plain != nil {
		return s.kinds[column].Value(plain)
	}
	return parquet.Value{}
}

// Values returns all values of the last row, in the order of the columns.
func (s *Shredder) Values() parquet.Row {
	columns := make([][]parquet.Value, len(s.kinds))
	unpack(columns, s.kinds, s.row.packed)
	return slices.Concat(columns...)
}

func isNull(value []byte) bool { return value == nil || value[0] == 'n' }

// value adds the JSON of n, which is nil for a missing field. at has the levels of the enclosing value.
func (s *Shredder) value(n *node, value []byte, form lazyjson.Form, at levels) error {
	if s.row.values >= maxValues {
		return fmt.Errorf("the record has more than %d values%s", maxValues, s.policy.TooLargeHint)
	}
	if isNull(value) && (value != nil || n.Default == nil) {
		if n.Required {
			return errRequired
		}
		s.row.putNulls(n.First, n.End, at)
		return nil
	}
	if !n.Required {
		at.definition++
	}

	switch {
	case n.Shape == Record:
		return s.record(n, value, nil, at)
	case n.Shape != Leaf:
		return s.repeated(n, value, at)
	case value == nil:
		s.row.put(n.First, n.Default, at)
	case n.IsText && form == lazyjson.PlainString:
		s.row.put(n.First, value[1:len(value)-1], at)
	default:
		plain, fits := n.Parse(s.plain[:0], value)
		if !fits {
			return n.Misfit
		}
		s.plain = plain
		s.row.put(n.First, plain, at)
	}
	return nil
}

// record adds the members of an object in the order of the columns.
func (s *Shredder) record(n *node, object []byte, substitutes [][]byte, at levels) error {
	if object[0] != '{' {
		return errNotObject
	}
	defer n.members.forget()
	if err := n.members.find(object, &s.policy); err != nil {
		return err
	}
	for i, child := range n.children {
		m := &n.members.found[i]
		if i < len(substitutes) && substitutes[i] != nil && isNull(m.value) {
			*m = member{value: substitutes[i]}
		}
		if err := s.value(child, m.value, m.form, at); err != nil {
			return fmt.Errorf("%s %s: %w", s.policy.Noun, child.Name, err)
		}
	}
	return nil
}

// repeated adds a list or a map. Its first element keeps the repetition level of the enclosing
// value, and each further one has the depth of this list. An empty list or map adds nulls, at a
// definition level that tells it from a null one.
func (s *Shredder) repeated(n *node, value []byte, at levels) (err error) {
	next, before := levels{at.repetition, at.definition + 1, at.depth + 1}, s.row.values
	element := func(value []byte) error {
		err := s.value(n.children[len(n.children)-1], value, lazyjson.Unknown, next)
		next.repetition = next.depth
		return err
	}
	switch {
	case n.Shape == List && value[0] != '[':
		return errNotList
	case n.Shape == List:
		err = lazyjson.Elements(value, element)
	case value[0] != '{':
		return errNotObject
	default:
		n.keys.reset()
		err = lazyjson.Members(value, func(name, value []byte) error {
			if err := s.key(n, name, next); err != nil {
				return err
			}
			return element(value)
		})
	}
	if s.row.values == before {
		s.row.putNulls(n.First, n.End, at)
	}
	return err
}

// key adds a key of the map n. A repeated key would make some readers refuse the whole file.
func (s *Shredder) key(n *node, name []byte, at levels) error {
	keys := n.children[0]
	if keys.IsText {
		s.row.put(keys.First, name, at)
	} else {
		s.keyJSON = keys.FromText(s.keyJSON[:0], name)
		if err := s.value(keys, s.keyJSON, lazyjson.Unknown, at); err != nil {
			return err
		}
	}
	if !n.keys.add(s.row.last(keys.First)) {
		return errRepeatedKey
	}
	return nil
}
