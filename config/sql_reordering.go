package config

import (
	"reflect"
	"slices"

	"github.com/weirstream/weir/internal/sql/lower"
	"github.com/weirstream/weir/topology"
)

// reordering returns spec.Reordering. It is nil if the order of the joins affects a source or a sink.
func (d *document) reordering(spec topology.Spec) *topology.Reordering {
	if d.script == nil || d.script.pipeline.Reordered == nil {
		return nil
	}
	other := *d.script
	other.pipeline = d.script.pipeline.Reordered
	other.pipeline.NameTopics(spec.Job)

	was, is := d.specOf(d.script.pipeline), d.specOf(other.pipeline)
	if !sameElements(was.Sources, is.Sources) || !sameElements(was.Sinks, is.Sinks) {
		return nil
	}
	spec.Operators = slices.Concat(spec.Operators, is.Operators)
	return &topology.Reordering{
		Written: was.Operators, Operators: is.Operators, Places: other.places(), Names: other.names(spec),
		SameResults: !other.pipeline.OrderShows,
	}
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
