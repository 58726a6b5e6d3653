package physical

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/netting"
)

// The graph alone does not describe the state of a job, because the job's history matters too. An
// operator may still have the old key form, its rows may lack a column that an edit has added, or
// it may have taken a shortcut. The restore sets such facts on the plan, and Blueprint writes them
// into each new checkpoint.
//
// ../doc.go defines "blueprint", "key form" and "shortcut".

// KeyRules tells which operators compute their keys in the old key form, and also has the graph of
// p. It is nil until SetKeyRules.
func (p *Plan) KeyRules() *dag.KeyRules { return p.keyRules }

// SetKeyRules gives a new plan its key rules.
func (p *Plan) SetKeyRules(r *dag.KeyRules) { p.keyRules = r }

// SetLacking makes the blueprint of p list the columns that an edit has added after some rows were
// stored. Those rows have null there, and a later edit that reads such a column needs the user's
// consent; see blueprint.Lacking.
func (p *Plan) SetLacking(l blueprint.Lacking) { p.lacking = l }

// SetFloors makes the blueprint of p list the offsets below which no record may be read again.
// After an edit, a job may replace in-flight records by reading their input again; see reread.go.
// The in-flight records below these offsets were made by an earlier pipeline, which the blueprint
// no longer describes.
func (p *Plan) SetFloors(f blueprint.Floors) { p.floors = f }

// Blueprint returns the blueprint that checkpoints store: that of the graph, with the facts from
// the job's history. It also lists the topics that get net changes.
func (p *Plan) Blueprint() *blueprint.Blueprint {
	b := blueprint.Of(p.keyRules.Graph)
	b.SetLacking(p.lacking)
	b.SetFloors(p.floors)
	// Canonical names the operators that have the new key form.
	for _, name := range p.keyRules.Canonical {
		b.Operator(name).KeyForm = blueprint.CanonicalKeyForm
	}
	for _, name := range p.forms.KafkaKeys {
		// The source declares a primary key, but its rows are still stored under their Kafka keys.
		// The blueprint must describe the state as it is stored, so it omits that primary key.
		b.Operator(name).PrimaryKey = nil
	}
	b.SetNetted(netting.Topics(p.keyRules.Graph))
	p.noteShortcuts(b)
	return b
}
