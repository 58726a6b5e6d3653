// Package datafile writes and reads the Parquet files of an Iceberg table. Columns are identified
// by their field IDs. A row is a parquet.Row: the values of all leaves in order, with their levels.
package datafile

import (
	"fmt"
	"unicode"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/remote/files/parquetfile"
	"github.com/weirstream/weir/internal/remote/iceberg/metadata"
)

// maxDepth limits the nesting of a column, so that its levels fit into a byte.
const maxDepth = 100

// Layout is the arrangement of some columns in a file. Nobody changes it once it is built.
type Layout struct {
	// Leaves are the columns of the file, in order.
	Leaves []*Leaf
	Root   *Node
	file   *parquet.Schema
	// has holds the field IDs of all nodes, and omitted the names of the other columns by their IDs.
	has     map[int]bool
	omitted map[int]string
}

// Node is a column at any depth.
type Node struct {
	ice.NestedField
	// The leaves at or below the node are those in [First, End).
	First, End int
	// Children are the fields of a struct, the element of a list, or the key and the value of a map.
	Children []*Node
}

// Leaf is a column of a primitive type.
type Leaf struct {
	ice.NestedField
	// Path is the name with those of the ancestors, separated by dots.
	Path string
	Kind parquet.Kind
	// Size is the length of a value of the kind FixedLenByteArray.
	Size int
	// Definition is the level of a value that is not null. Repeated is true inside a list or a map.
	Definition int
	Repeated   bool
	steps      []step
}

// step is a node of Parquet's schema on the way to a leaf. The repeated group that Parquet puts
// inside a list or a map has no ID.
type step struct {
	id                 int
	optional, repeated bool
	// hasDefault is true if readers fill the column with a value in files that lack it.
	hasDefault bool
}

func (s step) defines() int {
	if s.optional || s.repeated {
		return 1
	}
	return 0
}

// NewLayout omits each column with a type that the package cannot write.
func NewLayout(columns []ice.NestedField) (*Layout, error) {
	l := &Layout{has: map[int]bool{}, omitted: map[int]string{}}
	l.Root = &Node{NestedField: ice.NestedField{Type: &ice.StructType{FieldList: l.writable(columns)}, Required: true}}
	group, err := l.describe(l.Root, "", nil)
	if err != nil {
		return nil, err
	}
	l.Root.End, l.file = len(l.Leaves), parquet.NewSchema("table", group)
	return l, nil
}

// LeafOf returns the index of the leaf with a field ID, or -1.
func (l *Layout) LeafOf(id int) int {
	for i, leaf := range l.Leaves {
		if leaf.ID == id {
			return i
		}
	}
	return -1
}

// describe adds the leaves of n, and returns its counterpart in Parquet's schema.
func (l *Layout) describe(n *Node, path string, steps []step) (parquet.Node, error) {
	nested, isNested := n.Type.(ice.NestedType)
	if !isNested {
		return l.addLeaf(n, path, steps), nil
	}
	_, isStruct := nested.(*ice.StructType)
	if !isStruct {
		steps = append(steps[:len(steps):len(steps)], step{repeated: true})
	}
	if len(steps) > maxDepth || len(nested.Fields()) == 0 {
		return nil, fmt.Errorf("the column %s has no fields, or is nested more than %d levels deep", path, maxDepth)
	}

	group, names := parquet.Group{}, []string{}
	for _, f := range nested.Fields() {
		described, err := l.addChild(n, f, path, steps)
		if err != nil {
			return nil, err
		}
		// Java's writer escapes names like this, and some readers refuse a space or a comma.
		name := metadata.Escape(f.Name, unicode.MaxRune)
		for group[name] != nil {
			name += "_"
		}
		group[name], names = described, append(names, name)
	}
	switch {
	case isStruct:
		return parquetfile.OrderedGroup(group, names), nil
	case len(names) == 1:
		return parquet.List(group[names[0]]), nil
	}
	return parquet.Map(group[names[0]], group[names[1]]), nil
}

func (l *Layout) addChild(parent *Node, f ice.NestedField, path string, steps []step) (parquet.Node, error) {
	if path != "" {
		path += "."
	}
	n := &Node{NestedField: f, First: len(l.Leaves)}
	l.has[f.ID] = true
	own := step{id: f.ID, optional: !f.Required, hasDefault: f.InitialDefault != nil}
	described, err := l.describe(n, path+f.Name, append(steps[:len(steps):len(steps)], own))
	if err != nil {
		return nil, err
	}
	n.End, parent.Children = len(l.Leaves), append(parent.Children, n)
	if own.optional {
		described = parquet.Optional(described)
	}
	return parquet.FieldID(described, f.ID), nil
}

func (l *Layout) addLeaf(n *Node, path string, steps []step) parquet.Node {
	described := primitiveNode(n.Type)
	leaf := &Leaf{
		NestedField: n.NestedField, Path: path, Kind: described.Type().Kind(), Size: described.Type().Length(), steps: steps,
	}
	for _, s := range steps {
		leaf.Definition += s.defines()
		leaf.Repeated = leaf.Repeated || s.repeated
	}
	l.Leaves = append(l.Leaves, leaf)
	if n.ID == PathID {
		described = parquet.Encoded(described, &parquet.RLEDictionary)
	}
	return described
}
