package config

import (
	"reflect"
	"slices"

	"github.com/weirstream/weir/internal/sql/lower"
	"github.com/weirstream/weir/topology"
)

// reordering returns spec.Reordering. It is nil if the order of the joins affects a source, or how
// a sink writes.
func (d *document) reordering(spec topology.Spec) *topology.Reordering {
	if d.script == nil || d.script.pipeline.Reordered == nil {
		return nil
	}
	other := *d.script
	other.pipeline = d.script.pipeline.Reordered
	other.pipeline.NameTopics(spec.Job)

	was, is := d.specOf(d.script.pipeline), d.specOf(other.pipeline)
	if !sameElements(was.Sources, is.Sources) || !slices.EqualFunc(was.Sinks, is.Sinks, writeAlike) {
		return nil
	}
	spec.Operators = slices.Concat(spec.Operators, is.Operators)
	order := other.pipeline.JoinOrder
	return &topology.Reordering{
		Written: was.Operators, Operators: is.Operators, Places: other.places(), Names: other.names(spec),
		WrittenSinks: was.Sinks, Sinks: is.Sinks,
		Preferred: order.Helps && !order.Shows, RulesOutEdits: order.RulesOutEdits,
	}
}

// writeAlike reports whether two forms of a sink differ at most in where they find their rows and
// their key columns.
func writeAlike(a, b topology.SinkSpec) bool {
	a.From, a.Key = b.From, b.Key
	return reflect.DeepEqual(a, b)
}

// specOf returns the sources, operators and sinks of a script alone. It reports no errors.
func (d *document) specOf(p *lower.Pipeline) topology.Spec {
	alone := newDocument(d.name)
	alone.verbs, alone.clusters, alone.script = d.verbs, d.clusters, d.script
	alone.local, alone.skipSecrets, alone.pipelineOnly = d.local, d.skipSecrets, d.pipelineOnly
	return alone.pipeline(alone.section(p.Root, ""))
}

// sameElements reports whether two lists without duplicates differ at most in their order.
func sameElements[T any](a, b []T) bool {
	isMissing := func(x T) bool { return !slices.ContainsFunc(b, func(y T) bool { return reflect.DeepEqual(x, y) }) }
	return len(a) == len(b) && !slices.ContainsFunc(a, isMissing)
}
