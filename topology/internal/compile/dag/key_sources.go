package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/verb"
)

// An operator with state in the old key form must go on computing its keys by the old rules; see
// key_rules.go. That includes the expressions upstream. With map: {k: value.address} and then key:
// k, the map decides the bytes of the key. This file finds all such expressions.
//
// ../doc.go defines "key form".

// KeySources returns the expressions that the state keys of o derive from, and whose results depend
// on the key form.
func (g *Graph) KeySources(o *OperatorNode) []*expression.Program {
	if !o.Keyed {
		return nil
	}
	t := keyTrace{wanted: map[string][]string{}}
	t.input(o, RecordKey)
	if !o.Compiled.OnlyExpressions {
		t.input(o, WholeValue)
	}
	for _, e := range o.Expressions {
		if !slices.Contains(o.Compiled.NotInKeys, verb.Expression(e.Program)) {
			t.input(o, t.add(e.Program)...)
		}
	}
	for i := range slices.Backward(g.Operators) {
		for _, name := range t.wanted[g.Operators[i].Name] {
			t.result(&g.Operators[i], name)
		}
	}
	return slices.DeleteFunc(t.programs, (*expression.Program).SameAsLegacy)
}

// keyTrace collects the expressions that produce some names, in one pass towards the sources.
type keyTrace struct {
	// wanted has the names to follow, by stream.
	wanted   map[string][]string
	programs []*expression.Program
}

// add collects expressions, and returns the names that they read.
func (t *keyTrace) add(programs ...*expression.Program) (names []string) {
	for _, p := range programs {
		t.programs, names = append(t.programs, p), append(names, p.Inputs()...)
	}
	return names
}

// input follows names as the verb of o sees them, after the operator's own key change.
func (t *keyTrace) input(o *OperatorNode, names ...string) {
	for side, streams := range o.InputsBySide() {
		var wanted []string
		for _, name := range names {
			switch key := o.KeyOf(side); {
			case name == RecordKey && key != nil:
				wanted = append(wanted, t.add(key.Program)...)
			case name != RecordKey && o.Sides != nil: // it counts as both whole records
				wanted = append(wanted, WholeValue)
			default:
				wanted = append(wanted, name)
			}
			if o.Sides != nil {
				wanted = append(wanted, RecordKey)
			}
		}
		for _, stream := range streams {
			t.wanted[stream] = Union(t.wanted[stream], wanted)
		}
	}
}

// result follows a name in the results of o.
func (t *keyTrace) result(o *OperatorNode, name string) {
	if name == RecordKey || name == o.Out.Key.Name {
		t.input(o, RecordKey)
	}
	if o.Compiled.KeyMeans != "" { // the new key and the value may both derive from the whole record
		t.input(o, RecordKey, WholeValue)
	}
	if o.KeepsFields() {
		t.input(o, name)
	}
	field, isField := expression.FieldOf(name)
	for _, out := range o.Outputs {
		if name == WholeValue || isField && (out.Name == field || out.Name == WholeValue) {
			t.input(o, t.add(out.Programs...)...)
			if out.ReadsValue {
				t.input(o, WholeValue)
			}
		}
	}
}
