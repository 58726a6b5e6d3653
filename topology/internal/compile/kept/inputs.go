package kept

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
)

// A repair may keep a query instead of replaying it if the query has not changed. Equal operators do
// not prove that: a source may have another on_error, or a file that the query reads may have new
// content. This file describes such settings and inputs of a query. In each function, the parameter
// upstream is the set of the query's sources and operators.

// Options describes the connector options and the error policies of the query of a topic. Connector
// options are those of its sources and sinks. A stored plan lacks most of them, so Unchanged cannot
// compare them.
func Options(g *dag.Graph, topic string, upstream map[string]bool) string {
	var parts []string
	for i := range g.Sinks {
		if k := &g.Sinks[i]; k.Topic == topic {
			parts = append(parts, g.Connectors.Sinks[k.Name])
		}
	}
	// A name without an operator is a source. The options of a source include its on_error.
	for name := range upstream {
		if o := g.Operator(name); o == nil {
			parts = append(parts, g.Connectors.Sources[name])
		} else if o.Spec != nil && o.Spec.OnError != "" {
			parts = append(parts, o.Spec.OnError)
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}

// OutsideInput describes a file or a function in upstream that can change without an edit of the
// pipeline. It returns "" if there is none.
func OutsideInput(g *dag.Graph, upstream map[string]bool) string {
	for i := range g.Sources {
		if s := &g.Sources[i]; upstream[s.Name] && s.File != nil {
			return "the file of source " + s.Name
		}
	}
	for i := range g.Operators {
		if o := &g.Operators[i]; upstream[o.Name] && runsOwnCode(g, o) {
			return "the code that " + g.Names.Subject(o.Name) + " runs"
		}
	}
	return ""
}

// runsOwnCode reports whether o runs the user's code: a Go function, a verb that a program
// embedding Weir has registered, or a call to a service. An operator with the trait OnlyReads, such
// as a lookup in a database, is exempt. A repair should be able to keep its query, because a replay
// would give old records today's rows.
func runsOwnCode(g *dag.Graph, o *dag.OperatorNode) bool {
	traits := &o.Compiled.Traits
	isFunction := traits.Nondeterminism != nil && traits.Nondeterminism.Kind == "function"
	return isFunction || o.Compiled.Async && !traits.OnlyReads || steps.Of(g, o).Kind == steps.Added
}

// StreamsOf returns the sources of a topic's query that are not tables, and so have no stage Rows.
// b may be a stored plan.
func StreamsOf(b *blueprint.Blueprint, topic string) (sources []string) {
	upstream := feeding(b, topic)
	for _, s := range b.Sources {
		if upstream[s.Name] && b.Operator(s.Name+stepname.Rows) == nil {
			sources = append(sources, s.Name)
		}
	}
	return sources
}
