package check

import (
	"reflect"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
)

// A sink with a format such as Avro derives its schema from the types of its fields. Inside the
// job, a timestamp of a source's schema is only a JSON string. After map: {placed: at}, the sink
// should still write placed as a timestamp. This file follows such copies back to the source.

// copiedTypes finds the type that a field has in its source, if operators have only copied it. The
// type is nil for a computed field, and where several paths give different types.
//
// These rules must not change, even to become more exact, because running sinks have registered the
// schemas that follow from them. For example, a copy written as value["at"] must stay a string, even
// if at is a timestamp. New code uses format.Shape.Types instead.
//
// The types are searched for on demand, and not recorded in dag.Lineage at compile time, because a
// source may learn them from its records while the job runs.
//
// dag.WholeValue and dag.RecordKey are the names "value" and "key", by which an expression reads the
// whole value and the key of a record. Only a join has Sides.
type copiedTypes struct {
	graph *dag.Graph
	// known holds the types so far, by stream and name.
	known map[[2]string]*schema.Type
}

// copiedTypesOf returns a search over g with an empty cache.
func copiedTypesOf(g *dag.Graph) *copiedTypes { return &copiedTypes{g, map[[2]string]*schema.Type{}} }

// common returns the type that name has in all streams. It calls derive once for each stream and name.
func (c *copiedTypes) common(streams []string, name string, derive func(stream string) *schema.Type) *schema.Type {
	var types []*schema.Type
	for _, stream := range streams {
		at := [2]string{stream, name}
		if _, ok := c.known[at]; !ok {
			c.known[at] = derive(stream)
		}
		// One unknown type decides the result. Stopping here saves the search through the other
		// streams.
		if c.known[at] == nil {
			return nil
		}
		types = append(types, c.known[at])
	}
	return commonType(types)
}

// fieldType returns the source type of a path such as order.at in the values of streams, or nil.
// The search ends at a source, whose decoder has the type of its schema (KnownType).
func (c *copiedTypes) fieldType(streams []string, path string) *schema.Type {
	return c.common(streams, dag.WholeValue+"."+path, func(stream string) *schema.Type {
		if o := c.graph.Operator(stream); o != nil {
			return c.resultType(o, path)
		}
		if d := c.graph.Source(stream).Decoding; d != nil {
			return schemas.At(d.KnownType(), path)
		}
		return nil
	})
}

// keyType returns the type of the keys of streams.
func (c *copiedTypes) keyType(streams []string) *schema.Type {
	return c.common(streams, dag.RecordKey, func(stream string) *schema.Type {
		switch o := c.graph.Operator(stream); {
		case o == nil && c.graph.Source(stream).Decoding != nil:
			return c.graph.Source(stream).Decoding.KeyType
		// The source has no decoder, or the verb may make its own keys (KeyMeans), as a join may
		// too.
		case o == nil, o.Compiled.KeyMeans != "", o.Sides != nil:
			return nil
		case o.Key != nil:
			return c.nameType(o.From, o.Key.String())
		default:
			return c.keyType(o.From)
		}
	})
}

// nameType returns the source type of an expression over streams, if it is the key or a path such
// as at or value.at. It returns nil for any other attribute of the record, such as offset.
func (c *copiedTypes) nameType(streams []string, name string) *schema.Type {
	if name == dag.RecordKey {
		return c.keyType(streams)
	}
	first, _, _ := strings.Cut(name, ".")
	if path, ofValue := strings.CutPrefix(name, dag.WholeValue+"."); ofValue || !expression.Attribute(first) {
		return c.fieldType(streams, path)
	}
	return nil
}

// inputType returns the source type of the expression name, as the verb of o sees it. It is nil
// unless the expression is a bare field or the key. In a join, right.at is the field at of the
// right side. After key: shop, the expression key has the type of shop.
func (c *copiedTypes) inputType(o *dag.OperatorNode, name string) *schema.Type {
	switch side, path := expression.SideOf(name); {
	case o.Sides != nil && side >= 0:
		return c.fieldType(o.Sides[side].From, path)
	case o.Sides != nil:
		return nil
	case name == dag.RecordKey && o.Key != nil:
		name = o.Key.String()
	}
	return c.nameType(o.From, name)
}

// resultType returns the source type of a path into the results of o, or nil if o computes that
// value.
func (c *copiedTypes) resultType(o *dag.OperatorNode, path string) *schema.Type {
	column, _, _ := strings.Cut(path, ".")
	switch {
	// After key: shop and an aggregate, shop is not a column, but a name for the key.
	case path == o.Out.Key.Name && o.Out.Fields.Index(path) < 0:
		return c.keyType([]string{o.Name})
	case o.Compiled.PassesValues:
		return c.fieldType(o.From, path)
	case o.Compiled.Output.Edits != nil:
		return c.editedType(o, path)
	}
	// The verb builds new rows. With map: {placed: order}, the path placed.at has the type of
	// order.at.
	i := slices.IndexFunc(o.Outputs, func(out dag.OutputField) bool { return out.Name == column })
	// Only a column that copies the value of a single expression keeps a source type.
	if i < 0 || len(o.Outputs[i].Programs) != 1 || !copies(o, o.Out.Made[column], o.Outputs[i].Programs[0]) {
		return nil
	}
	return c.inputType(o, o.Outputs[i].Programs[0].Source()+path[len(column):])
}

// copies reports whether a result with the given meaning is always one of the values of p, and so
// has its type. For the expression at, that holds for at and max(at), but not for count(at).
func copies(o *dag.OperatorNode, means string, p *expression.Program) bool {
	argument := o.MeaningOf(p)
	return means == argument || slices.ContainsFunc([]string{"min", "max", "first", "last"},
		func(f string) bool { return means == f+"("+argument+")" })
}

// editedType returns the source type of a path into the results of a verb that changes single
// fields. After set: {a: b}, the path a.x has the type of b.x. A field that is dropped, or passed
// through a function, has no source type.
func (c *copiedTypes) editedType(o *dag.OperatorNode, path string) *schema.Type {
	for _, e := range o.Compiled.Output.Edits {
		below, edited := strings.CutPrefix(path+".", strings.Join(e.Path, ".")+".")
		switch {
		case edited && e.Assigned() == nil:
			return nil
		case edited:
			return c.inputType(o, strings.TrimSuffix(e.Value.Source()+"."+below, "."))
		}
	}
	return c.fieldType(o.From, path)
}

// commonType returns the type that all of types are, or nil.
func commonType(types []*schema.Type) *schema.Type {
	if len(types) == 0 ||
		slices.ContainsFunc(types, func(t *schema.Type) bool { return !reflect.DeepEqual(t, types[0]) }) {
		return nil
	}
	return types[0]
}
