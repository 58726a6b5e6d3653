package migrate

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/check"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/spelling"
	"github.com/weirstream/weir/topology/verb"
)

// formulaState is the verb.State of a verb that takes its expressions from formulas, as match takes
// price from last(A.price) > 1.
type formulaState interface{ FormulaKeys() []string }

func formulasOf(o *dag.OperatorNode) (formulas []verb.Arg) {
	if state, ok := o.Compiled.State.(formulaState); ok {
		for _, key := range state.FormulaKeys() {
			formulas = append(formulas, verb.Arg{Items: o.Spec.Args}.Get(o.Verb).Get(key).Items...)
		}
	}
	return formulas
}

// formulas returns the stored spellings of the formulas of o.
func (r *respeller) formulas(o *dag.OperatorNode) (list []check.Respelling) {
	for _, a := range formulasOf(o) {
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

// sharedArguments returns, for each expression in the formulas of o, the first one with its text. Calls
// with one text share their state.
func sharedArguments(o *dag.OperatorNode) (first []int) {
	if formulasOf(o) == nil {
		return nil
	}

	var texts []string
	for i, e := range o.Expressions {
		texts = append(texts, strings.TrimSpace(e.Program.Source()))
		first = append(first, slices.Index(texts, texts[i]))
	}
	return first
}
