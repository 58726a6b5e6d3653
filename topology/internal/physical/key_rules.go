package physical

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/blueprint"
)

// CanonicalKeys names the operators that have key form 1, among those where the form matters. A
// binary without key forms cannot run the plan unless the result is empty.
func (p *Plan) CanonicalKeys() []string { return slices.Clone(p.KeyRules.Canonical) }

// SetCanonicalKeys makes p compute keys like the plan whose CanonicalKeys are given. It must be
// called before any step is built.
func (p *Plan) SetCanonicalKeys(operators []string) {
	p.KeyRules.Choose(func(operator string) bool { return slices.Contains(operators, operator) })
}

// Blueprint is the blueprint of the plan's graph with the key form of each operator. Checkpoints
// store this one.
func (p *Plan) Blueprint() *blueprint.Blueprint {
	b := blueprint.Of(p.KeyRules.Graph)
	b.Lacking = p.Lacking
	for _, name := range p.KeyRules.Canonical {
		b.Operator(name).KeyForm = blueprint.CanonicalKeyForm
	}
	return b
}
