package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/verb"
)

// output is the lineage of a result of an operator's verb.
type output struct {
	// name is a column, or wholeValue.
	name     string
	programs []*expression.Program
	// readsValue is true if the result may also depend on the bytes of the input value.
	readsValue bool
}

// recordKey is the name under which expressions read the key of a record.
const recordKey = "key"

func (g *Graph) operator(name string) *OperatorNode {
	if i := slices.IndexFunc(g.Operators, func(o OperatorNode) bool { return o.Name == name }); i >= 0 {
		return &g.Operators[i]
	}
	return nil
}

// keySources returns the expressions that the state keys of o derive from, and whose results depend
// on the key form.
func (g *Graph) keySources(o *OperatorNode) []*expression.Program {
	if !o.Keyed {
		return nil
	}
	l := lineage{graph: g, visited: map[[2]string]bool{}}
	l.input(o, recordKey)
	if !o.compiled.OnlyExpressions {
		l.input(o, wholeValue)
	}
	for _, e := range o.expressions {
		if !slices.Contains(o.compiled.NotInKeys, verb.Expression(e.program)) {
			l.verb(o, e.program)
		}
	}
	return slices.DeleteFunc(l.programs, (*expression.Program).SameAsLegacy)
}

// lineage follows names upstream and collects the expressions that produce them.
type lineage struct {
	graph *Graph
	// visited holds the pairs of stream and name that have been followed.
	visited  map[[2]string]bool
	programs []*expression.Program
}

// verb follows an expression of the verb of o.
func (l *lineage) verb(o *OperatorNode, p *expression.Program) {
	l.programs = append(l.programs, p)
	for _, name := range p.Inputs() {
		l.input(o, name)
	}
}

// input follows a name as the verb of o sees it, after the operator's own key change.
func (l *lineage) input(o *OperatorNode, name string) {
	if o.sides != nil {
		l.sides(o, name)
		return
	}
	names := []string{name}
	if name == recordKey && o.Key != nil {
		l.programs, names = append(l.programs, o.Key.program), o.Key.program.Inputs()
	}
	for _, stream := range o.From {
		for _, name := range names {
			l.result(stream, name)
		}
	}
}

// sides is input for an operator with two inputs. Any name but the key counts as both whole records.
func (l *lineage) sides(o *OperatorNode, name string) {
	for _, side := range o.sides {
		names := []string{recordKey}
		if name != recordKey {
			names = append(names, wholeValue)
		} else if side.key != nil {
			l.programs, names = append(l.programs, side.key.program), append(names, side.key.program.Inputs()...)
		}
		for _, stream := range side.from {
			for _, name := range names {
				l.result(stream, name)
			}
		}
	}
}

// result follows a name in the results of a source or an operator.
func (l *lineage) result(stream, name string) {
	o := l.graph.operator(stream)
	if o == nil || l.visited[[2]string{stream, name}] {
		return
	}
	l.visited[[2]string{stream, name}] = true
	if name == recordKey || name == o.Out.Key.Name {
		l.input(o, recordKey)
	}
	if o.compiled.KeyMeans != "" { // the new key and the value may both derive from the whole record
		l.input(o, recordKey)
		l.input(o, wholeValue)
	}
	if o.keepsFields() {
		l.input(o, name)
	}
	field, isField := expression.FieldOf(name)
	for _, out := range o.outputs {
		if name == wholeValue || isField && (out.name == field || out.name == wholeValue) {
			l.output(o, out)
		}
	}
}

func (l *lineage) output(o *OperatorNode, out output) {
	if out.readsValue {
		l.input(o, wholeValue)
	}
	for _, p := range out.programs {
		l.verb(o, p)
	}
}
