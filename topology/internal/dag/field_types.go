package dag

import (
	"reflect"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/schemas"
)

// The functions of this file follow a field upstream through the operators that copy it, to its type in
// a source. Each returns nil for a computed field, and where several ways give different types.
//
// They are frozen, because sinks have registered schemas from their results: value["at"] is a string
// there even if at is a timestamp. New code uses format.Shape.Types.

// FieldType returns the type of a path into the values of streams.
func (g *Graph) FieldType(streams []string, path string) *schema.Type {
	return commonOf(streams, func(stream string) *schema.Type {
		if o := g.Operator(stream); o != nil {
			return g.resultType(o, path)
		}
		if d := g.Source(stream).Decoding; d != nil {
			return schemas.At(d.KnownType(), path)
		}
		return nil
	})
}

// KeyType returns the type of the keys of streams.
func (g *Graph) KeyType(streams []string) *schema.Type {
	return commonOf(streams, func(stream string) *schema.Type {
		switch o := g.Operator(stream); {
		case o == nil && g.Source(stream).Decoding != nil:
			return g.Source(stream).Decoding.KeyType
		case o == nil, o.Compiled.KeyMeans != "", o.Sides != nil:
			return nil
		case o.Key != nil:
			return g.NameType(o.From, o.Key.String())
		default:
			return g.KeyType(o.From)
		}
	})
}

// NameType returns the type of an expression over streams, if it is the key or a path.
func (g *Graph) NameType(streams []string, name string) *schema.Type {
	if name == RecordKey {
		return g.KeyType(streams)
	}
	first, _, _ := strings.Cut(name, ".")
	if path, ofValue := strings.CutPrefix(name, WholeValue+"."); ofValue || !expression.Attribute(first) {
		return g.FieldType(streams, path)
	}
	return nil
}

// InputType is nameType for an expression of the verb of o.
func (g *Graph) InputType(o *OperatorNode, name string) *schema.Type {
	switch side, path := expression.SideOf(name); {
	case o.Sides != nil && side >= 0:
		return g.FieldType(o.Sides[side].From, path)
	case o.Sides != nil:
		return nil
	case name == RecordKey && o.Key != nil:
		name = o.Key.String()
	}
	return g.NameType(o.From, name)
}

// resultType is fieldType for the results of o.
func (g *Graph) resultType(o *OperatorNode, path string) *schema.Type {
	column, _, _ := strings.Cut(path, ".")
	switch {
	case path == o.Out.Key.Name && o.Out.Fields.Index(path) < 0:
		return g.KeyType([]string{o.Name})
	case o.Compiled.PassesValues:
		return g.FieldType(o.From, path)
	case o.Compiled.Output.Edits != nil:
		return g.editedType(o, path)
	}
	i := slices.IndexFunc(o.Outputs, func(out OutputField) bool { return out.Name == column })
	if i < 0 || len(o.Outputs[i].Programs) != 1 || !o.copies(o.Out.Made[column], o.Outputs[i].Programs[0]) {
		return nil
	}
	return g.InputType(o, o.Outputs[i].Programs[0].Source()+path[len(column):])
}

// copies reports whether a result with the given meaning is one of the values of p.
func (o *OperatorNode) copies(means string, p *expression.Program) bool {
	argument := o.MeaningOf(p)
	return means == argument || slices.ContainsFunc([]string{"min", "max", "first", "last"}, func(f string) bool { return means == f+"("+argument+")" })
}

func (g *Graph) editedType(o *OperatorNode, path string) *schema.Type {
	for _, e := range o.Compiled.Output.Edits {
		below, edited := strings.CutPrefix(path+".", strings.Join(e.Path, ".")+".")
		switch {
		case edited && e.Value == nil:
			return nil
		case edited:
			return g.InputType(o, strings.TrimSuffix(e.Value.Source()+"."+below, "."))
		}
	}
	return g.FieldType(o.From, path)
}

func commonOf(streams []string, typeOf func(stream string) *schema.Type) *schema.Type {
	var types []*schema.Type
	for _, stream := range streams {
		types = append(types, typeOf(stream))
	}
	return CommonType(types)
}

// CommonType returns the type that all of types are, or nil.
func CommonType(types []*schema.Type) *schema.Type {
	if len(types) == 0 || slices.ContainsFunc(types, func(t *schema.Type) bool { return !reflect.DeepEqual(t, types[0]) }) {
		return nil
	}
	return types[0]
}
