// Package shred turns the records of a sink's topic into the rows of an Iceberg table. It tells a
// parquetfile.Shredder which column each field goes to, and takes the key columns from a record's key.
package shred

import (
	"fmt"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/files/parquetfile"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/columns"
	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
	"github.com/weirstream/weir/internal/report/redact"
)

// Shredder belongs to one goroutine at a time. Its results are valid until its next call.
type Shredder struct {
	*parquetfile.Shredder
	target *iceberg.Target
	key    []keyColumn
	// keyParts has the JSON of each key column of the present record, and keyValues their values.
	keyParts  [][]byte
	keyValues parquet.Row
	keyText   []byte
	// substitutes has keyParts at the places of their columns, for a value that lacks them.
	substitutes [][]byte
}

// New returns the Shredder for a table whose schema needs no columns.Evolve. leftOut is called for each
// field that is not written because the target declares its fields without it.
func New(layout *datafile.Layout, t *iceberg.Target, leftOut func(field []byte)) *Shredder {
	s := &Shredder{target: t}
	root := s.newNode(layout, layout.Root, &schema.Type{Kind: schema.Record, Fields: t.Fields})
	policy := parquetfile.Policy{Noun: "column", NoColumnHint: "; declare the sink's fields"}
	if t.Declared {
		policy.LeftOut = leftOut
	}
	s.Shredder, s.substitutes = parquetfile.NewShredder(root, policy), make([][]byte, len(root.Children))
	for _, name := range t.Key {
		place := root.Fields[name]
		n := root.Children[place]
		s.key = append(s.key, keyColumn{Node: n, leaf: layout.Leaves[n.First], place: place})
	}
	return s
}

// newNode returns the node of a column. written is the job's type for it, and may be nil.
func (s *Shredder) newNode(layout *datafile.Layout, column *datafile.Node, written *schema.Type) *parquetfile.Node {
	n := &parquetfile.Node{Name: column.Name, First: column.First, End: column.End, Required: column.Required}
	if written == nil {
		written = &schema.Type{}
	}
	n.FromText = fromText(column.Type)
	switch t := column.Type.(type) {
	case *ice.StructType:
		fields := make([]schema.Field, len(column.Children))
		for _, f := range written.Fields {
			fields[columns.Find(t.FieldList, f.Name)] = f
		}
		n.Shape, n.Fields = parquetfile.Record, map[string]int{}
		for i, f := range fields {
			s.addField(n, layout, column.Children[i], f)
		}
		return n
	case *ice.ListType:
		n.Shape = parquetfile.List
	case *ice.MapType:
		n.Shape = parquetfile.Map
	default:
		leaf := layout.Leaves[column.First]
		n.Kind, n.Parse = leaf.Kind, newParser(leaf, written.Quotient, s.target.CutsTimes)
		n.Misfit = fmt.Errorf("the value does not fit the table's type %s", t)
		_, n.IsText = t.(ice.StringType)
	}
	for _, child := range column.Children {
		n.Children = append(n.Children, s.newNode(layout, child, written.Element))
	}
	return n
}

// addField appends a column to the record n. f is zero if the job does not write the column.
func (s *Shredder) addField(n *parquetfile.Node, layout *datafile.Layout, column *datafile.Node, f schema.Field) {
	child := s.newNode(layout, column, f.Type)
	if f.Type == nil {
		if v := datafile.Default(column.Type, column.WriteDefault); !v.IsNull() {
			child.Default = v.AppendBytes([]byte{})
		}
		// A record from before an edit of the job may have a field that only the table still knows.
		if !s.target.Declared {
			f.Name = column.Name
		}
	}
	if f.Name != "" {
		n.Fields[f.Name] = len(n.Children)
	}
	n.Children = append(n.Children, child)
}

// Row returns the packed row for the value of a record. If the table has a key, it must follow a
// successful call of Key for that record.
func (s *Shredder) Row(value []byte) ([]byte, error) {
	value, err := s.Validate(value)
	if err != nil {
		return nil, fmt.Errorf("the value is not valid JSON: %w", redact.Wrap(err))
	}
	row, err := s.Shred(value, s.substitutes)
	if err != nil {
		return nil, err
	}
	return row, s.checkKey()
}
