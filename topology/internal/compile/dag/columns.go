package dag

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/verb"
)

// These functions tell which columns matter, so that others can be skipped or dropped. In
//
//	orders -> filter: price > 100 -> map: {id: id} -> sink
//
// the sink needs all results of the map, the map needs id, and so orders must provide id and price.

// Needs returns the columns that the readers of each stream need. A sink needs all. The callback
// reads answers for one operator: given the result columns of o that are needed, it returns the
// columns that o needs from the given side of its input.
func (g *Graph) Needs(
	reads func(o *OperatorNode, side int, results needed.Columns) needed.Columns,
) map[string]needed.Columns {
	const sinks = "" // one node stands for all of them
	nodes, inputs := []string{sinks}, map[string][]string{}
	for i := range g.Sinks {
		inputs[sinks] = append(inputs[sinks], g.Sinks[i].From...)
	}
	for i := range g.Operators {
		o := &g.Operators[i]
		nodes = append(nodes, o.Name)
		inputs[o.Name] = o.Inputs()
	}

	// needed.Walk calls this for each input of a node. Inputs lists a join's right side after From.
	readsInput := func(name string, input int, results needed.Columns) needed.Columns {
		switch o := g.Operator(name); {
		case name == sinks:
			return needed.All()
		case input < len(o.From):
			return reads(o, verb.Left, results)
		default:
			return reads(o, verb.Right, results)
		}
	}
	needs := map[string]needed.Columns{}
	for name, need := range needed.Walk(nodes, func(name string) []string { return inputs[name] }, readsInput) {
		needs[name] = need.Results
	}
	return needs
}

// TakesWholeValues reports whether the verb may store, copy or read the bytes of an input value
// directly. Its expressions then do not tell which columns it needs. A join always may. Any other
// verb may unless it declares OnlyExpressions. A branch has no verb, and only selects records.
func (o *OperatorNode) TakesWholeValues() bool {
	return !o.Compiled.OnlyExpressions && !o.Branch || o.Sides != nil
}

// Field is a field of one side of an operator. Input is verb.Left or verb.Right.
type Field struct {
	Input int
	Name  string
}

// Copies returns the columns of a projection or a join that only copy a field of an input. For
// select: {buyer: right.name}, it maps buyer to the field name of the right side.
func (o *OperatorNode) Copies() map[string]Field {
	if o.Op != Project && o.Op != Join {
		return nil
	}

	copies := map[string]Field{}
	// A verb such as set copies the columns that it does not edit.
	if edits := o.Compiled.Output.Edits; len(edits) > 0 {
		for _, c := range o.In.Fields.Columns {
			if !slices.ContainsFunc(edits, func(e verb.Edit) bool { return e.Path[0] == c.Name }) {
				copies[c.Name] = Field{Name: c.Name}
			}
		}
		return copies
	}
	for _, out := range o.Outputs {
		if len(out.Programs) != 1 {
			continue
		}
		switch c, _ := out.Programs[0].Scalar().Root.(scalar.Column); {
		// In a join, a field has a path of two names, such as right.name.
		case o.Sides != nil && len(c.Path) == 2:
			if side, _ := expression.SideOf(c.Name()); side >= 0 {
				copies[out.Name] = Field{Input: side, Name: c.Path[1].Name}
			}
		// With one input, the expression must be a top-level field, and not an attribute such as
		// offset.
		case o.Sides == nil && len(c.Path) == 1 && c.Kind == scalar.Field:
			copies[out.Name] = Field{Name: c.Name()}
		}
	}
	return copies
}
