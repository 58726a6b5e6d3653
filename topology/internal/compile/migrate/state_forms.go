package migrate

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/verb"
)

// chooseSecondForms gives each operator that continues the form of its state. The other operators
// start in form 2 if mayStart is true.
func chooseSecondForms(p *physical.Plan, transitions []Transition, mayStart bool) {
	p.ChooseSecondForms(func(operator string) bool {
		i := slices.IndexFunc(transitions, func(t Transition) bool { return t.To == operator && t.continues })
		if i < 0 {
			return mayStart
		}
		return transitions[i].secondForm
	})
}

// continuesSecondForm reports whether an operator continues with state in form 2.
func continuesSecondForm(transitions []Transition) bool {
	return slices.ContainsFunc(transitions, func(t Transition) bool { return t.secondForm })
}

// continuedState describes the state of is in the form that it has if it continues was. If is has
// lost form 2, the verb must migrate the stored state to form 1 or refuse it.
func continuedState(r *dag.Registry, was, is *blueprint.OperatorBlueprint) (state verb.State, second bool, err error) {
	first := *is
	first.StateForm = 0
	state, err = blueprint.StateOf(r, &first)
	if other := dag.SecondForm(state); other != nil && was.StateForm == blueprint.SecondStateForm {
		return other, true, nil
	}
	return state, false, err
}
