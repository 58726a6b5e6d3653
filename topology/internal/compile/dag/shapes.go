package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

// A shape describes the records of a stream: their format, columns and key, and whether they have
// event time. An operator with from: [a, b] needs one shape for both. If a declares the JSON fields
// id and price, and b only id, the union declares id. If the records are typed rows instead of
// JSON, both streams must have the same columns.

// ShapeOf returns the shape of the union of streams that one side of an operator reads.
func (g *Graph) ShapeOf(streams []string) *format.Shape {
	if last := len(streams) - 1; last > 0 {
		return MergeShapes(g.ShapeOf(streams[:last]), g.ShapeOf(streams[last:]))
	}
	if s := g.Source(streams[0]); s != nil {
		return &s.Shape
	}
	return &g.Operator(streams[0]).Out
}

// VerbInput returns the shape of the records that the verb of o gets from one side.
func (o *OperatorNode) VerbInput(side int) *format.Shape {
	if o.Sides != nil {
		return &o.Sides[side].Shape
	}
	return &o.In
}

// MergeShapes returns the shape of the union of two streams, or nil if they are incompatible.
func MergeShapes(a, b *format.Shape) *format.Shape {
	both := *a
	// The static types must cover the values of both streams. If the shapes agree in everything else
	// (Same), nothing more needs merging.
	both.Types = a.Types.Or(b.Types)
	if a.Same(b) {
		return &both
	}
	// By lists the key expressions of both streams. Made has the meaning of each name, which
	// becomes "x or y" where they differ.
	both.By, both.Made = a.EitherBy(b), Either(a, b)
	both.Objects = commonObjects(a, b)
	both.Timed, both.Table = a.Timed && b.Timed, a.Table || b.Table
	// Key is the name and the type under which expressions can read the key.
	if a.Key != b.Key {
		both.Key = row.Column{}
	}
	if a.Format != b.Format {
		return nil
	}
	// JSON keeps the fields that both streams declare with one type. In any other format, the
	// columns must be equal.
	if a.Format == format.JSON {
		both.Fields.Columns = slices.DeleteFunc(slices.Clone(a.Fields.Columns),
			func(column row.Column) bool { return !slices.Contains(b.Fields.Columns, column) })
		return &both
	}
	if !slices.Equal(a.Fields.Columns, b.Fields.Columns) {
		return nil
	}
	return &both
}

// commonObjects returns the columns with JSON objects that both shapes have. If the members of an
// object differ, it gets an empty schema, which allows any member.
func commonObjects(a, b *format.Shape) map[string]row.Schema {
	objects := map[string]row.Schema{}
	for path, members := range a.Objects {
		if other, ok := b.Objects[path]; ok && slices.Equal(members.Columns, other.Columns) {
			objects[path] = members
		} else if ok {
			objects[path] = row.Schema{}
		}
	}
	return objects
}
