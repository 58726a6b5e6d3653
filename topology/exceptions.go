package topology

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/netting"
	"github.com/weirstream/weir/topology/internal/verbs/lookup"
	"github.com/weirstream/weir/topology/verb"
)

// With event time, a pipeline gives the same results whenever it runs on the same input. Some
// options break that promise: with now() or an idle timeout, for example, the results depend on the
// wall clock. This file lists those parts of a pipeline, so that the user knows what a replay can
// change.

// Exception is a part of a pipeline whose results can depend on timing, and not only on the contents
// of the input partitions.
type Exception struct {
	// Kind is idleness, wall_clock_guard, table_without_time, input_without_time, latest_join, now,
	// processing_time_ttl, wall_clock_timers, emit_on_checkpoint, arrival_order, lookup or function. An
	// added verb may declare another.
	Kind string `json:"kind"`
	// Path locates the cause in the pipeline file, such as sources.orders.time.idle.
	Path string `json:"path"`
	// Text tells what can differ between two runs, and how to avoid that.
	Text string `json:"text"`
	// Source, unless it is empty, names a source that causes the exception only if it has several
	// partitions. Only ReplayExceptions sets it.
	Source string `json:"-"`
	// isDelay is true if the cause is a delay by the wall clock.
	isDelay bool
}

// IsLookup reports whether e is a lookup of the current row of a table. A replay may then join a
// record with a newer row than the first run did.
func (e Exception) IsLookup() bool { return e.Kind == "latest_join" || e.Kind == lookup.Name }

type exceptions []Exception

// addIf adds an exception if it applies and is not listed yet.
func (e *exceptions) addIf(applies bool, kind, path, text string) {
	if found := (Exception{Kind: kind, Path: path, Text: text}); applies && !slices.Contains(*e, found) {
		*e = append(*e, found)
	}
}

// Exceptions lists where the results of g can differ between two runs on the same input. spec is
// what g was compiled from. The result is nil only for a pipeline without event time, tables
// and lookups, which makes no promise of determinism.
func (g *Graph) Exceptions(spec Spec) []Exception {
	inner := g.inner()
	storesOrLooksUp := func(o dag.OperatorNode) bool { return o.Rows != nil || o.Verb == lookup.Name }
	if !slices.ContainsFunc(inner.Sources, func(s dag.SourceNode) bool { return s.Time != nil || s.Shape.Table }) &&
		!slices.ContainsFunc(inner.Operators, storesOrLooksUp) {
		return nil
	}
	list := exceptions{}
	for i := range inner.Sources {
		list.source(inner, &inner.Sources[i])
	}
	for i := range spec.Operators {
		if o := inner.Operator(spec.Operators[i].Name); o != nil {
			list.operator(o, &spec.Operators[i])
		}
	}
	netted := netting.Decide(inner)
	for i := range inner.Sinks {
		k := &inner.Sinks[i]
		list.addIf(k.Encoding.NetChanges, "emit_on_checkpoint", "sinks."+k.Name+".emit", byCheckpoints)
		list.addIf(netted.ByDefault[k.Name], "emit_on_checkpoint", "sinks."+k.Name, byCheckpoints)
	}
	list.sinkClocks(spec)
	return list
}

// sinkClocks adds an exception for each sink whose key or topic is computed from the wall clock.
func (e *exceptions) sinkClocks(spec Spec) {
	for _, s := range spec.Sinks {
		e.clock("sinks."+s.Name+".key", s.Key)
		e.clock("sinks."+s.Name+".topic_from", verb.Arg{Items: s.Routing}.Get("topic_from").Text)
	}
}

const byCheckpoints = "The intermediate rows depend on when checkpoints are taken. The last row of each key does not."

const untimedTable = "The table has no event time, so its intermediate rows depend on the order of arrival. "

// source adds the exceptions of a source. A source without event time has one only if it is a
// table.
func (e *exceptions) source(g *dag.Graph, s *dag.SourceNode) {
	path := "sources." + s.Name
	if s.Time == nil {
		e.addIf(s.Rows != nil, "table_without_time", path+".table",
			untimedTable+"Its final rows do not. Give the source a time section to order its changes.")
		return
	}
	e.addIf(s.OrderOnDemand && reachesImmediateStep(g, s), "arrival_order", path+".time.order",
		"Tables whose order no reader needs change as records arrive, so their changes can differ in a replay.")
	e.addIf(s.Time.Idle > 0, "idleness", path+".time.idle",
		"A record that arrives after its partition was idle can be delayed or late, unlike in a replay. idle: "+
			"never rules that out.")
	e.addIf(s.Extraction.Program == nil, "wall_clock_guard", path+".time.ahead",
		"A Kafka timestamp too far ahead of the wall clock goes to on_error, but may be accepted in a later replay. "+
			"With time.from, the guard compares with the Kafka timestamp instead.")
	if p := s.Extraction.Program; p != nil {
		e.clock(path+".time.from", p.Source())
	}
}

// reachesImmediateStep reports whether the table of s, or a step downstream of s, processes records
// as they arrive instead of sorting them by event time (dag.Pace). One pass suffices, because the
// operators are in topological order.
func reachesImmediateStep(g *dag.Graph, s *dag.SourceNode) bool {
	reached, found := map[string]bool{s.Name: true}, s.Pace.ImmediateRows
	for i := range g.Operators {
		o := &g.Operators[i]
		reached[o.Name] = slices.ContainsFunc(o.Inputs(), func(input string) bool { return reached[input] })
		found = found || reached[o.Name] && (o.Pace.Immediate || o.Pace.ImmediateRows)
	}
	return found
}

// operator adds the exceptions of an operator: those that come from the order of arrival or the
// timing of checkpoints, and then those that the method unrepeatable adds.
func (e *exceptions) operator(o *dag.OperatorNode, spec *OperatorSpec) {
	path := "operators." + o.Name
	if !o.In.Timed && !o.In.Table {
		e.addIf(o.Keyed, "input_without_time", path,
			"The input has no event time, so the records of a key from different partitions are processed in "+
				"their order of arrival.")
		e.addIf(!o.Keyed && o.Rows != nil, "table_without_time", path+".table",
			untimedTable+"Give its sources a time section to order its changes.")
	}
	e.addIf(o.Compiled.EmitsAtBarriers || spec.Arg("emit").Text == "on_checkpoint", "emit_on_checkpoint",
		path+".emit", byCheckpoints)
	e.addIf(o.Compiled.Arrival, "arrival_order", path+".order",
		"Records are processed as they arrive, so the results can differ in a replay. Without order: "+
			"arrival, they wait for the watermark.")
	e.unrepeatable(o, spec)
}

// unrepeatable adds the exceptions by which even the last row of a key can differ in a replay: a
// TTL by processing time, a cause that the verb declares itself, and expressions that read the wall
// clock.
func (e *exceptions) unrepeatable(o *dag.OperatorNode, spec *OperatorSpec) {
	path := "operators." + o.Name
	e.addIf(spec.Arg("ttl_time").Text == "processing", "processing_time_ttl", path+".ttl_time",
		"Keys expire by the wall clock. ttl_time: event expires them by event time instead.")
	n := o.Compiled.Traits.Nondeterminism
	if delaysByWallClock(o) {
		*e = append(*e, Exception{Kind: n.Kind, Path: n.Cause.Path, Text: n.Text, isDelay: true})
	} else if n != nil {
		e.addIf(true, n.Kind, cmp.Or(n.Cause.Path, path), n.Text)
	}
	e.clock(path+".key", spec.Key)
	if o.Sides != nil && o.Sides[verb.Right].Key != nil {
		e.clock(path+"."+o.Verb+".key", o.Sides[verb.Right].Key.String())
	}
	for _, x := range o.Expressions {
		e.clock(x.Arg.Path, x.Program.Source())
	}
}

// clock adds an exception if the expression at path reads the wall clock.
func (e *exceptions) clock(path, source string) {
	e.addIf(source != "" && expression.Lint(source).Clock, "now", path,
		"The expression reads the wall clock. Use a time from the record instead.")
}
