package physical

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/netting"
)

// KeyRules returns the key rules of p, which also have its graph. It is nil until SetKeyRules.
func (p *Plan) KeyRules() *dag.KeyRules { return p.keyRules }

// SetKeyRules gives a new plan its key rules.
func (p *Plan) SetKeyRules(r *dag.KeyRules) { p.keyRules = r }

// SetLacking makes the blueprint of p list the columns that stored rows lack.
func (p *Plan) SetLacking(l blueprint.Lacking) { p.lacking = l }

// SetFloors makes the blueprint of p list the offsets below which no record may be read again.
func (p *Plan) SetFloors(f blueprint.Floors) { p.floors = f }

// Blueprint is the blueprint of the plan's graph with the key form and the state features of each
// operator. Checkpoints store this one.
func (p *Plan) Blueprint() *blueprint.Blueprint {
	b := blueprint.Of(p.keyRules.Graph)
	blueprint.SetLacking(b, p.lacking)
	blueprint.SetFloors(b, p.floors)
	for _, name := range p.keyRules.Canonical {
		b.Operator(name).KeyForm = blueprint.CanonicalKeyForm
	}
	for _, name := range p.forms.KafkaKeys {
		b.Operator(name).PrimaryKey = nil
	}
	blueprint.SetNetted(b, netting.Topics(p.keyRules.Graph))
	p.noteShortcuts(b)
	return b
}
