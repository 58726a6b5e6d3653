package migrate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/check"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/spelling"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/verb"
)

// formulaState is the verb.State of a verb that takes its expressions from formulas, as match takes
// price from last(A.price) > 1.
type formulaState interface{ FormulaKeys() []string }

// formulasOf returns the fields of an aggregate, or the formulas of a formulaState.
func formulasOf(o *dag.OperatorNode) (formulas []verb.Arg) {
	if o.Branch {
		return nil
	}

	section := verb.Arg{Items: o.Spec.Args}.Get(o.Verb)
	if o.Op == dag.Aggregate {
		return section.Items
	}
	if state, ok := o.Compiled.State.(formulaState); ok {
		for _, key := range state.FormulaKeys() {
			formulas = append(formulas, section.Get(key).Items...)
		}
	}
	return formulas
}

// withFormulas adds the stored spellings of the formulas of o that list lacks.
func (r *respeller) withFormulas(list []check.Respelling, o *dag.OperatorNode) []check.Respelling {
	for _, a := range formulasOf(o) {
		if slices.ContainsFunc(list, func(found check.Respelling) bool { return found.Path == a.Path }) {
			continue
		}

		text := spelling.Argument(a.Name, "", "").Find(r.descriptions(o), a.Text, expression.SameSyntax(a.Text))
		if text != a.Text {
			list = append(list, check.Respelling{Path: a.Path, Text: text})
		}
	}
	return list
}

// respelledFormulas returns the paths of the formulas that two versions of an operator only spell
// differently.
func respelledFormulas(a, b *dag.OperatorNode) (paths []string) {
	others := formulasOf(b)
	for i, f := range formulasOf(a) {
		if f.Text != others[i].Text && expression.SameSyntax(f.Text)(others[i].Text) {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

// callStorer is a verb.State that stores a value for each call in its formulas.
type callStorer interface {
	// StoredCalls returns the calls in the order in which an entry stores them.
	StoredCalls() []accumulate.Call
}

// storedCalls describes the calls in the formulas of o without their spelling, in the order in which
// an entry stores them. That order depends on the spelling: an aggregate sorts the calls of a formula
// by their text, and match stores calls with one text once.
func storedCalls(o *dag.OperatorNode) []accumulate.Call {
	state, ok := o.Compiled.State.(callStorer)
	if !ok {
		return nil
	}

	meanings := map[string]string{}
	for _, e := range o.Expressions {
		meanings[strings.TrimSpace(e.Program.Source())] = e.Program.Unguarded().Scalar().Canonical()
	}

	calls := state.StoredCalls()
	for i, call := range calls {
		calls[i].Name = ""
		calls[i].Argument = cmp.Or(meanings[strings.TrimSpace(call.Argument)], call.Argument)
	}
	return calls
}
