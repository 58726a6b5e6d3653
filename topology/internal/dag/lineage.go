package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/verb"
)

// OutputField is the lineage of a result of an operator's verb.
type OutputField struct {
	// Name is a column, or wholeValue.
	Name     string
	Programs []*expression.Program
	// ReadsValue is true if the result may also depend on the bytes of the input value.
	ReadsValue bool
}

// RecordKey is the name under which expressions read the key of a record.
const RecordKey = "key"

// Operator returns the operator with the given name, or nil.
func (g *Graph) Operator(name string) *OperatorNode {
	if i := slices.IndexFunc(g.Operators, func(o OperatorNode) bool { return o.Name == name }); i >= 0 {
		return &g.Operators[i]
	}
	return nil
}

// KeySources returns the expressions that the state keys of o derive from, and whose results depend
// on the key form.
func (g *Graph) KeySources(o *OperatorNode) []*expression.Program {
	if !o.Keyed {
		return nil
	}
	l := lineage{graph: g, visited: map[[2]string]bool{}}
	l.input(o, RecordKey)
	if !o.Compiled.OnlyExpressions {
		l.input(o, WholeValue)
	}
	for _, e := range o.Expressions {
		if !slices.Contains(o.Compiled.NotInKeys, verb.Expression(e.Program)) {
			l.verb(o, e.Program)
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
	if o.Sides != nil {
		l.sides(o, name)
		return
	}
	names := []string{name}
	if name == RecordKey && o.Key != nil {
		l.programs, names = append(l.programs, o.Key.Program), o.Key.Program.Inputs()
	}
	for _, stream := range o.From {
		for _, name := range names {
			l.result(stream, name)
		}
	}
}

// sides is input for an operator with two inputs. Any name but the key counts as both whole records.
func (l *lineage) sides(o *OperatorNode, name string) {
	for _, side := range o.Sides {
		names := []string{RecordKey}
		if name != RecordKey {
			names = append(names, WholeValue)
		} else if side.Key != nil {
			l.programs, names = append(l.programs, side.Key.Program), append(names, side.Key.Program.Inputs()...)
		}
		for _, stream := range side.From {
			for _, name := range names {
				l.result(stream, name)
			}
		}
	}
}

// result follows a name in the results of a source or an operator.
func (l *lineage) result(stream, name string) {
	o := l.graph.Operator(stream)
	if o == nil || l.visited[[2]string{stream, name}] {
		return
	}
	l.visited[[2]string{stream, name}] = true
	if name == RecordKey || name == o.Out.Key.Name {
		l.input(o, RecordKey)
	}
	if o.Compiled.KeyMeans != "" { // the new key and the value may both derive from the whole record
		l.input(o, RecordKey)
		l.input(o, WholeValue)
	}
	if o.KeepsFields() {
		l.input(o, name)
	}
	field, isField := expression.FieldOf(name)
	for _, out := range o.Outputs {
		if name == WholeValue || isField && (out.Name == field || out.Name == WholeValue) {
			l.output(o, out)
		}
	}
}

func (l *lineage) output(o *OperatorNode, out OutputField) {
	if out.ReadsValue {
		l.input(o, WholeValue)
	}
	for _, p := range out.Programs {
		l.verb(o, p)
	}
}
