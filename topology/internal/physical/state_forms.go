package physical

import "github.com/weirstream/weir/topology/internal/dag"

// ChooseSecondForms gives state form 2 to the operators that have it and for which wanted is true.
// It must be called before any step is built.
func (p *Plan) ChooseSecondForms(wanted func(operator string) bool) {
	p.Forms.Second = nil
	for i := range p.KeyRules.Graph.Operators {
		if o := &p.KeyRules.Graph.Operators[i]; dag.SecondForm(o.Compiled.State) != nil && wanted(o.Name) {
			p.Forms.Second = append(p.Forms.Second, o.Name)
		}
	}
}
