package schemas

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// Declare adds the fields of a record type to a shape of JSON values. The fields that the shape has
// already keep their types. For each other field that is a record itself, shape.Objects gets its
// members. If t is no record, nothing is declared.
func Declare(shape *format.Shape, t *schema.Type) {
	if t == nil || t.Kind != schema.Record {
		return
	}
	own := shape.Fields
	shape.Fields = columnsOf(t)
	for _, c := range own.Columns {
		if i := shape.Fields.Index(c.Name); i >= 0 {
			shape.Fields.Columns[i] = c
		} else {
			shape.Fields.Columns = append(shape.Fields.Columns, c)
		}
	}
	objects := map[string]row.Schema{}
	for _, f := range t.Fields {
		if own.Index(f.Name) < 0 {
			declareObjects(objects, "", f)
		}
	}
	if len(objects) > 0 {
		shape.Objects = objects
	}
}

func columnsOf(t *schema.Type) (s row.Schema) {
	for _, f := range t.Fields {
		s.Columns = append(s.Columns, row.Column{Name: f.Name, Type: scalar.Storage(f.Type)})
	}
	return s
}

// declareObjects adds the members of the record f, and those of the records within it, to objects
// under paths such as buyer.address. It skips a field with a dot in its name, because that name
// would read as a path.
func declareObjects(objects map[string]row.Schema, prefix string, f schema.Field) {
	if f.Type.Kind != schema.Record || strings.Contains(f.Name, ".") {
		return
	}
	objects[prefix+f.Name] = columnsOf(f.Type)
	for _, inner := range f.Type.Fields {
		declareObjects(objects, prefix+f.Name+".", inner)
	}
}

// Inherited looks up a field of a stream by its path, such as buyer.address. If the field is a copy
// of a source's field, it returns the type of that source field, and otherwise nil.
type Inherited func(path string) *schema.Type

// TypeOf returns the type of the values of a stream, for a derived schema. Every field is nullable.
func TypeOf(shape *format.Shape, inherited Inherited) *schema.Type {
	switch {
	case len(shape.Fields.Columns) > 0:
		return recordOf(shape, "", shape.Fields, inherited)
	case shape.Format == format.Raw:
		return &schema.Type{Kind: schema.Bytes}
	}
	return scalar.OfStorage(shape.Format.Codec().Type())
}

// recordOf returns the record type of the fields in members, whose paths begin with prefix. All
// fields are nullable. A column that holds an object with known members becomes a nested record. A
// copy of a source field keeps that field's type, such as timestamp, if the column stores values of
// that type or of any type. Other columns get the type in which they are stored.
func recordOf(shape *format.Shape, prefix string, members row.Schema, inherited Inherited) *schema.Type {
	record := &schema.Type{Kind: schema.Record}
	for _, c := range members.Columns {
		path, t := prefix+c.Name, scalar.OfStorage(c.Type)
		if inner := shape.Objects[path]; len(inner.Columns) > 0 && c.Type == row.Any {
			t = recordOf(shape, path+".", inner, inherited)
		} else if known := inherited(path); known != nil && (scalar.Storage(known) == c.Type || c.Type == row.Any) {
			t = known
		}
		record.Fields = append(record.Fields, schema.Field{Name: c.Name, Type: nullable(t)})
	}
	return record
}

// nullable returns a copy of t that is nullable, as are the fields of all records in it.
func nullable(t *schema.Type) *schema.Type {
	n := withNullableFields(t)
	n.Nullable = true
	return n
}

// withNullableFields returns a copy of t in which the fields of all records are nullable. It also
// clears Zoned, the mark of a string that holds a Debezium timestamp, which leaves a plain string,
// and the marks that only the columns of a source need.
func withNullableFields(t *schema.Type) *schema.Type {
	n := *t
	n.Zoned, n.Numeric, n.Marks = false, false, nil
	if n.Element != nil {
		n.Element = withNullableFields(n.Element)
	}
	n.Fields = slices.Clone(n.Fields)
	for i := range n.Fields {
		n.Fields[i].Type = nullable(n.Fields[i].Type)
	}
	return &n
}

// At returns the type at a path of names with dots between them, or nil if t has none.
func At(t *schema.Type, path string) *schema.Type {
	for name := range strings.SplitSeq(path, ".") {
		if t == nil {
			return nil
		}
		t = t.Field(name)
	}
	return t
}
