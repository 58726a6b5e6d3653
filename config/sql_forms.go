package config

import (
	"slices"

	"github.com/weirstream/weir/sql/lower"
	"github.com/weirstream/weir/topology"
)

// The SQL compiler can lower one script to several pipelines. Besides the pipeline as written there
// may be other forms: with the joins in a better order (Reordering), with lookups that keep the
// order of each Kafka key (InKeyOrder), or with timestamps cut to milliseconds as in plan version 0
// (InMillis). A job may run such a form in place of the written one. This file adds the forms to
// the topology.Spec.

// addForms sets the other forms of spec. It leaves out a join order that changes the sources or
// what the sinks write. spec is either the job's Spec or, in a call from formOf, a form, which has
// only the items of the script. whole is always the Spec of the entire job, and supplies the job's
// name and the items that messages may name.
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

// formOf returns the form for p, another lowering of the script, or nil if p is nil. It works on a
// copy of d whose script has p as its pipeline. p can have forms of its own, which are added in
// turn.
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
		Declined: p.Declined, ReorderingLookups: p.ReorderingLookups,
	}
}

// specOf returns the sources, operators and sinks of the lowered script p, without any that the
// pipeline file defines itself. It reads them into a new document, whose errors are discarded.
func (d *document) specOf(p *lower.Pipeline) topology.Spec {
	alone := newDocument(d.name)
	alone.verbs, alone.clusters, alone.script = d.verbs, d.clusters, d.script
	alone.local, alone.skipSecrets, alone.pipelineOnly = d.local, d.skipSecrets, d.pipelineOnly
	return alone.pipeline(alone.section(p.Root, ""))
}
