package topology

import (
	"reflect"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/schemas"
	"github.com/weirstream/weir/topology/verb"
)

// Expressions know fewer types than schemas do: a timestamp is a string there. The functions of this
// file follow a field upstream through the operators that copy it, to its type in a source's schema.
// Each returns nil for a computed field, and where several ways give different types.

// fieldType returns the type of a path into the values of streams.
func (g *Graph) fieldType(streams []string, path string) *schema.Type {
	return commonOf(streams, func(stream string) *schema.Type {
		if o := g.operator(stream); o != nil {
			return g.resultType(o, path)
		}
		if d := g.source(stream).decoding; d != nil {
			return schemas.At(d.KnownType(), path)
		}
		return nil
	})
}

// keyType returns the type of the keys of streams.
func (g *Graph) keyType(streams []string) *schema.Type {
	return commonOf(streams, func(stream string) *schema.Type {
		switch o := g.operator(stream); {
		case o == nil && g.source(stream).decoding != nil:
			return g.source(stream).decoding.KeyType
		case o == nil, o.compiled.KeyMeans != "", o.sides != nil:
			return nil
		case o.Key != nil:
			return g.nameType(o.From, o.Key.String())
		default:
			return g.keyType(o.From)
		}
	})
}

// nameType returns the type of an expression over streams, if it is the key or a path.
func (g *Graph) nameType(streams []string, name string) *schema.Type {
	if name == recordKey {
		return g.keyType(streams)
	}
	first, _, _ := strings.Cut(name, ".")
	if path, ofValue := strings.CutPrefix(name, wholeValue+"."); ofValue || !expression.Attribute(first) {
		return g.fieldType(streams, path)
	}
	return nil
}

// inputType is nameType for an expression of the verb of o.
func (g *Graph) inputType(o *OperatorNode, name string) *schema.Type {
	switch side, path := expression.SideOf(name); {
	case o.sides != nil && side >= 0:
		return g.fieldType(o.sides[side].from, path)
	case o.sides != nil:
		return nil
	case name == recordKey && o.Key != nil:
		name = o.Key.String()
	}
	return g.nameType(o.From, name)
}

// resultType is fieldType for the results of o.
func (g *Graph) resultType(o *OperatorNode, path string) *schema.Type {
	column, _, _ := strings.Cut(path, ".")
	switch {
	case path == o.Out.Key.Name && o.Out.Fields.Index(path) < 0:
		return g.keyType([]string{o.Name})
	case o.compiled.PassesValues:
		return g.fieldType(o.From, path)
	case o.compiled.Output.Edits != nil:
		return g.editedType(o, path)
	}
	i := slices.IndexFunc(o.outputs, func(out output) bool { return out.name == column })
	if i < 0 || len(o.outputs[i].programs) != 1 || !o.copies(o.Out.Made[column], o.outputs[i].programs[0]) {
		return nil
	}
	return g.inputType(o, o.outputs[i].programs[0].Source()+path[len(column):])
}

// copies reports whether a result with the given meaning is one of the values of p.
func (o *OperatorNode) copies(means string, p *expression.Program) bool {
	argument := o.meaningOf(p)
	return means == argument || slices.ContainsFunc([]string{"min", "max", "first", "last"}, func(f string) bool { return means == f+"("+argument+")" })
}

func (g *Graph) editedType(o *OperatorNode, path string) *schema.Type {
	for _, e := range o.compiled.Output.Edits {
		below, edited := strings.CutPrefix(path+".", strings.Join(e.Path, ".")+".")
		switch {
		case edited && e.Value == nil:
			return nil
		case edited:
			return g.inputType(o, strings.TrimSuffix(e.Value.Source()+"."+below, "."))
		}
	}
	return g.fieldType(o.From, path)
}

func commonOf(streams []string, typeOf func(stream string) *schema.Type) *schema.Type {
	var types []*schema.Type
	for _, stream := range streams {
		types = append(types, typeOf(stream))
	}
	return common(types)
}

// common returns the type that all of types are, or nil.
func common(types []*schema.Type) *schema.Type {
	if len(types) == 0 || slices.ContainsFunc(types, func(t *schema.Type) bool { return !reflect.DeepEqual(t, types[0]) }) {
		return nil
	}
	return types[0]
}

// checkTimeComparisons reports each comparison of a timestamp with one in another form. Timestamps
// are compared as text, which is right only if both have the same zone and number of digits.
func (c *compilation) checkTimeComparisons() {
	if len(c.faults) > 0 || !c.schemas.Active() {
		return
	}
	for arg, problem := range c.graph.timeMismatches {
		c.errorf(arg, "%s", problem)
	}
}

// timeMismatches yields each expression that compares timestamps of different forms, with the reason.
func (g *Graph) timeMismatches(yield func(verb.Arg, string) bool) {
	for i := range g.Operators {
		o := &g.Operators[i]
		for _, e := range o.expressions {
			for _, sides := range expression.Comparisons(e.program.Source()) {
				problem := schemas.TimeMismatch(sides.Path, g.inputType(o, sides.Path), sides.Constant, g.inputType(o, sides.OtherPath))
				if problem != "" && !yield(e.arg, problem) {
					return
				}
			}
		}
	}
}

// WrongTimeComparisons returns a message for each comparison of a timestamp with one in another form
// that compiling could not refuse, because the schema came inside the records. Any goroutine may
// call it.
func (g *Graph) WrongTimeComparisons() (messages []string) {
	if !slices.ContainsFunc(g.Sources, func(s SourceNode) bool { return s.decoding.DescribedByRecords() }) {
		return nil
	}
	for arg, problem := range g.timeMismatches {
		messages = append(messages, arg.Path+": "+problem)
	}
	return messages
}
