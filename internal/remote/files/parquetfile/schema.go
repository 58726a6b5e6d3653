// Package parquetfile turns JSON objects into the rows of a Parquet file, for the sinks for files and
// for Iceberg. It never rounds a time, and a decimal only in a column for quotients.
//
// A [Shredder] checks each object once, and returns a packed row. The sink keeps that in its spool, and
// later passes it to a [Writer]. A tree of [Node] describes the columns. A [Schema] builds that tree
// from the fields of a sink for files, and the sink for Iceberg builds it from the table's schema.
//
// A quotient is a decimal that results from a division and has no declared precision; see
// schema.Type.Quotient. A leaf is a value that is no record, list or map. Parquet stores each leaf
// of the schema as one column.
package parquetfile

import (
	"fmt"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/schema"
)

// Options say what a Schema does with values that it cannot store as they are.
type Options struct {
	// LeftOut is called for a field without a column. If it is nil, such a field is an error unless it
	// is null.
	LeftOut func(field []byte)
	// Rounded, unless it is nil, is called for each rounded quotient.
	Rounded func(column string, places int)
	// CutsTimes makes each timestamp column drop the digits of a second that it cannot keep, instead of
	// refusing the value.
	CutsTimes bool
}

// Schema describes the columns of a file. All are optional. Any goroutine may use it.
type Schema struct {
	options Options
	root    *Node
	file    *parquet.Schema
	// names has the path of each column.
	names []string
}

// NewSchema returns the schema with the given fields, whose decimals must have precisions.
func NewSchema(fields []schema.Field, o Options) *Schema {
	s := &Schema{options: o, root: &Node{}}
	s.file = parquet.NewSchema("record", s.describe(s.root, &schema.Type{Kind: schema.Record, Fields: fields}))
	s.root.Shape, s.names = Record, namesOf(s.file) // the root is a record even without fields
	return s
}

// NewShredder returns a Shredder for the rows of s.
func (s *Schema) NewShredder() *Shredder {
	return NewShredder(s.root, Policy{
		Noun: "field", LeftOut: s.options.LeftOut,
		NoColumnHint: "; add it to files.fields", TooLargeHint: "; give the field the type any in files.fields",
	})
}

// NewWriter starts a file that is compressed with Snappy.
func (s *Schema) NewWriter(to io.Writer) *Writer { return NewWriter(to, s.file, &parquet.Snappy) }

// describe completes n for values of type t, and returns its counterpart in the Parquet library's
// schema. A record without known fields becomes one column of JSON.
func (s *Schema) describe(n *Node, t *schema.Type) parquet.Node {
	switch {
	case t.Kind == schema.Record && len(t.Fields) > 0:
		n.Shape, n.Fields = Record, map[string]int{}
		group, names := parquet.Group{}, make([]string, len(t.Fields))
		for i, f := range t.Fields {
			n.Fields[f.Name], names[i], group[f.Name] = i, f.Name, parquet.Optional(s.addChild(n, f.Name, f.Type))
		}
		return OrderedGroup(group, names)
	case t.Kind == schema.List:
		n.Shape = List
		return parquet.List(parquet.Optional(s.addChild(n, "", t.Element)))
	case t.Kind == schema.Map:
		n.Shape = Map
		keys := s.addChild(n, "", &schema.Type{Kind: schema.String})
		n.Children[0].Required = true
		return parquet.Map(keys, parquet.Optional(s.addChild(n, "", t.Element)))
	}

	var rounded func()
	if s.options.Rounded != nil {
		rounded = func() { s.options.Rounded(n.Name, t.Scale) }
	}
	leaf, name := newLeaf(t)
	n.End, n.Kind, n.IsText = n.First+1, leaf.Type().Kind(), t.Kind == schema.String
	n.Parse = NewParser(t, s.options.CutsTimes, rounded)
	n.Misfit = fmt.Errorf("the value does not fit the type %s; set another type in files.fields", name)
	return leaf
}

// addChild appends a child to n. A nil type is unknown.
func (s *Schema) addChild(n *Node, name string, t *schema.Type) parquet.Node {
	if t == nil {
		t = &schema.Type{}
	}
	child := &Node{Name: name, First: n.End, End: n.End}
	described := s.describe(child, t)
	n.Children, n.End = append(n.Children, child), child.End
	return described
}

// orderedGroup keeps the order of its fields, which a parquet.Group sorts by name.
type orderedGroup struct {
	parquet.Group
	fields []parquet.Field
}

// Fields implements parquet.Node.
func (g orderedGroup) Fields() []parquet.Field { return g.fields }

// OrderedGroup returns a group whose fields have the order of names.
func OrderedGroup(group parquet.Group, names []string) parquet.Node {
	place := map[string]int{}
	for i, name := range names {
		place[name] = i
	}
	fields := group.Fields()
	slices.SortFunc(fields, func(a, b parquet.Field) int { return place[a.Name()] - place[b.Name()] })
	return orderedGroup{group, fields}
}
