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
// It follows names upstream. A name is a part of a record that an expression reads: a field such as
// k or value.address, the key (RecordKey), or the entire value (WholeValue). In the example, the
// key expression reads k, so the search looks for the operator that computes k. That is the map, which
// reads value.address, so the search goes on with that name.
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
	// A verb that reads values directly, and not only through expressions, may put any part of them
	// into a state key.
	if !o.Compiled.OnlyExpressions {
		t.input(o, WholeValue)
	}
	// The result of any expression may become part of a state key, unless the verb rules that out.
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

// keyTrace is the state of the search in KeySources, which makes one pass towards the sources.
type keyTrace struct {
	// wanted has, for each stream, the names whose computation is still to be traced.
	wanted map[string][]string
	// programs has the expressions found so far.
	programs []*expression.Program
}

// add collects expressions, and returns the names that they read.
func (t *keyTrace) add(programs ...*expression.Program) (names []string) {
	for _, p := range programs {
		t.programs, names = append(t.programs, p), append(names, p.Inputs()...)
	}
	return names
}

// input notes that the verb of o reads the given names, so that they are followed in its input
// streams. If o has key: k, the name "key" stands for that expression, and k is followed instead.
func (t *keyTrace) input(o *OperatorNode, names ...string) {
	for side, streams := range o.InputsBySide() {
		var wanted []string
		for _, name := range names {
			switch key := o.KeyOf(side); {
			case name == RecordKey && key != nil:
				wanted = append(wanted, t.add(key.Program)...)
			// A name in a join, such as left.city, is not traced to its side. To be safe, follow
			// the whole value of each side, and below also its key.
			case name != RecordKey && o.Sides != nil:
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

// result collects the expressions with which o computes one name of its results, and follows the
// names that they read.
func (t *keyTrace) result(o *OperatorNode, name string) {
	// After key: shop, readers can also read the key under the name shop.
	if name == RecordKey || name == o.Out.Key.Name {
		t.input(o, RecordKey)
	}
	// KeyMeans is set if the verb makes its own keys, as a Go function may. Its keys and values can
	// then derive from any part of the input record.
	if o.Compiled.KeyMeans != "" {
		t.input(o, RecordKey, WholeValue)
	}
	if o.KeepsFields() {
		t.input(o, name)
	}
	// The whole value depends on all outputs of the verb. A single field depends on the output with
	// its name, or on an output that computes the whole value.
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
