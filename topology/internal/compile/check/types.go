package check

import (
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/verb"
)

// A static type tells more than how a value is stored: a string may be a timestamp, and an object
// has typed members. These functions carry such types from the sources through each operator. If at
// is a timestamp, then so is placed after map: {placed: at}. A nil type is unknown.

// sourceTypes returns the static types of the key and the value of a source. It starts with those
// of the schemas, and adds the declared fields.
func sourceTypes(node *dag.SourceNode) (types scalar.Record) {
	if d := node.Decoding; d != nil {
		types = scalar.Record{Key: d.KeyType, Value: d.KnownType()}
	}
	for _, f := range node.Decoding.DeclaredTimes() {
		// The type carries the name of the field that declares it, such as orders.at, wherever it is
		// copied. A blueprint can then tell which declarations the state of an operator depends on.
		t := *f.Type
		t.Declared = []string{node.FieldName(f.Name)}
		types.Value = scalar.With(types.Value, &t, f.Name)
	}
	if columns := node.Shape.Fields.Columns; len(columns) > 0 {
		types.Value = scalar.OfColumns(columns, types.Value)
	}
	return types
}

// resultTypes returns the static types of the results of an operator whose verb is compiled.
func resultTypes(o *dag.OperatorNode) scalar.Record {
	types := o.In.Types
	switch two := o.Compiled.TwoInputs; {
	// The verb makes its own keys, or a join has a key for each pair of rows.
	case o.Compiled.KeyMeans != "", two != nil && two.ByPair:
		types.Key = nil
	// These joins give each result the key of its left record.
	case two != nil && (two.ByLeftKey || two.Broadcast):
		types.Key = o.Sides[verb.Left].Shape.Types.Key
	// Any other join gives its results the join key. In an outer join, that may come from the right
	// side, which the exact type of the left key need not describe. So only the type in which the key
	// is stored stays, unless the key is a time.
	case two != nil && !scalar.IsTime(types.Key):
		types.Key = scalar.OfStorage(scalar.Storage(types.Key))
	}
	// The verb passes values on (filter), edits single fields (set), makes rows (map), or makes
	// other values, whose type is unknown. scalar.With sets the type of one member.
	switch out := o.Compiled.Output; {
	case out == nil:
	case len(out.Edits) > 0:
		for _, e := range out.Edits {
			types.Value = scalar.With(types.Value, dag.ProgramOf(e.Assigned()).StaticType(), e.Path...)
		}
	case out.Format == format.Row:
		types.Value = nil
		for _, c := range out.Columns {
			types.Value = scalar.With(types.Value, scalar.Stored(originType(o, c.Origin), c.Type), c.Name)
		}
	default:
		types.Value = nil
	}
	return types
}

// originType returns the type of a result column, or nil. origin is the verb's account of how it
// computes the column. A column that only copies an expression has the type of that expression.
func originType(o *dag.OperatorNode, origin *verb.Origin) *scalar.Type {
	if origin == nil {
		return nil
	}
	if len(origin.From) == 1 && origin.Means == o.MeaningOf(dag.ProgramOf(origin.From[0])) {
		return dag.ProgramOf(origin.From[0]).StaticType()
	}
	return origin.Type
}

// writtenTypes returns the static types of the records that a sink gets from one stream.
func writtenTypes(in *dag.SinkInput) scalar.Record {
	types := in.Shape.Types
	if in.Key != nil {
		types.Key = in.Key.Program.StaticType()
	}
	return types
}
