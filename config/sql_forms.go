package config

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/lower"
	"github.com/weirstream/weir/topology"
)

// addForms sets the other forms of spec. whole has all operators of the job.
func (d *document) addForms(spec *topology.Spec, whole topology.Spec) {
	if d.script == nil {
		return
	}

	p := d.script.pipeline
	for _, other := range p.Reordered {
		if f := d.formOf(other, whole); f.KeepsTopics() {
			spec.Reordering = append(spec.Reordering, f)
		}
	}
	spec.InKeyOrder = d.formOf(p.InKeyOrder, whole)
	spec.InMillis = d.formOf(p.InMillis, whole)
}

// formOf returns the form for another lowering of the script, or nil if p is nil.
func (d *document) formOf(p *lower.Pipeline, whole topology.Spec) *topology.ScriptForm {
	if p == nil {
		return nil
	}
	other := *d
	other.script = new(*d.script)
	other.script.pipeline = p
	p.NameTopics(whole.Job)

	spec := other.specOf(p)
	whole.Operators = slices.Concat(whole.Operators, spec.Operators)
	spec.Places, spec.Names = other.script.places(), other.script.names(whole)
	other.addForms(&spec, whole)
	return &topology.ScriptForm{
		Written: d.specOf(d.script.pipeline), Other: spec,
		Preferred: p.Preferred, MovesOn: p.MovesOn, LookupsToOrder: p.LookupsToOrder, FactJoins: p.FactJoins,
		Declined: p.Declined,
	}
}

// specOf returns the sources, operators and sinks of a script alone. It reports no errors.
func (d *document) specOf(p *lower.Pipeline) topology.Spec {
	alone := newDocument(d.name)
	alone.verbs, alone.clusters, alone.script = d.verbs, d.clusters, d.script
	alone.local, alone.skipSecrets, alone.pipelineOnly = d.local, d.skipSecrets, d.pipelineOnly
	return alone.pipeline(alone.section(p.Root, ""))
}
