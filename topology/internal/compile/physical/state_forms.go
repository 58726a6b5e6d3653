package physical

import "github.com/weirstream/weir/topology/internal/compile/dag"

// ChooseSecondForms gives state form 2 to the operators that have it and for which wanted is true.
// It must be called before any step is built.
func (p *Plan) ChooseSecondForms(wanted func(operator string) bool) {
	p.forms.Second = nil
	for i := range p.keyRules.Graph.Operators {
		if o := &p.keyRules.Graph.Operators[i]; dag.SecondForm(o.Compiled.State) != nil && wanted(o.Name) {
			p.forms.Second = append(p.forms.Second, o.Name)
		}
	}
}
