// Package reach finds the results that can depend on the records of a source up to some time.
//
// A replay that lacks those records still computes all other results exactly. The package follows
// two kinds of upper bound through the graph: one for the timestamps of the affected results, and
// one for each column that grows with time. An operator with state that has no rule here is an
// obstacle, which means that later results may be affected too.
//
// Suppose that Kafka has deleted the orders up to 9:20, and a rebuild computes hourly totals. The
// windows up to 10:00 are affected, so the rebuild must leave their rows alone. All later windows
// are exact. A total without a window has no such bound.
//
// A result is affected if it may depend on a lost record. Reach.Time and Reach.Wait are in
// milliseconds.
package reach

import (
	"cmp"
	"maps"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
)

// Reach describes the affected results of a stream or a topic.
type Reach struct {
	// Time is the latest timestamp of an affected result. Wait is how far the operators between
	// the sources and these results hold the watermark back. The last affected result is written
	// once the watermarks of the sources have passed Time + Wait.
	Time, Wait int64
	// Stateful is true if a result can depend on several records of an incomplete source. A replay
	// then computes wrong results. If it is false, the replay only lacks the results of lost records.
	Stateful bool
	// Obstacle says why later results may be affected too. Time is then only an estimate.
	Obstacle string
	// Timeless is true if the timestamp of a result says nothing about whether it is affected, as
	// for a total without a window. Time is then meaningless, and a rebuild protects no rows by it.
	// With an Obstacle alone, the rebuild still leaves the rows up to Time as they are.
	Timeless bool
	// Column names a column of the result's key that grows with time, such as window_start. Last is
	// its greatest affected value, or "" if none is known. If the key is a single value and not
	// an object with columns, Column is "" and Last is the bound of the whole key.
	Column, Last string

	// bounds has the upper bound of each column that grows with time; see bounds.go.
	bounds bounds
}

// OfTopic returns the affected results in a topic, or nil if there are none. missing has, by
// source, the latest time of a lost record, or record.EndOfTime if that is unknown.
//
// The parameter floor is a time up to which the records of every source count as lost too. A
// rebuild with --since uses it to exclude older input. It is record.NoTime if only the records in
// missing are lost. It does not apply to a table: a result of any time may need an old row, so
// every result would count as affected.
func OfTopic(g *dag.Graph, topic string, missing map[string]int64, floor int64) (all *Reach) {
	t := tracer{graph: g, missing: missing, known: map[question]*Reach{}}
	for i := range g.Sinks {
		k := &g.Sinks[i]
		if k.Topic != topic {
			continue
		}
		for j, stream := range k.From {
			if r := t.of(stream, floor); r != nil {
				all = merge(all, written(*r, k, &k.Inputs[j]))
			}
		}
	}
	return all
}

// written returns the reach of the rows that sink k writes for its input in, whose reach is r. A
// rebuild recognizes an affected row in the topic by its key or by its timestamp. So a sink that
// replaces the timestamp is an obstacle, unless its key has a bound.
func written(r Reach, k *dag.SinkNode, in *dag.SinkInput) *Reach {
	if in.Key != nil {
		r.Column, r.Last = r.bounds.ofKey(steps.ComputedBy(in.Key.Program))
	}
	// Column and Last describe only a key in JSON, which is the default format.
	if !slices.Contains([]string{"", "json"}, k.Encoding.KeyFormat) {
		r.Column, r.Last = "", ""
	}
	if r.Last == "" && in.Attributes.SetsTimestamp() {
		r.block("sink " + k.Name + " replaces the times of its rows")
		r.Timeless = true
	}
	return &r
}

// block notes an obstacle, unless r has one already.
func (r *Reach) block(obstacle string) { r.Obstacle = cmp.Or(r.Obstacle, obstacle) }

// merge returns the reach of two streams together. Both may be nil.
func merge(a, b *Reach) *Reach {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	both := &Reach{
		Time: max(a.Time, b.Time), Wait: max(a.Wait, b.Wait), Stateful: a.Stateful || b.Stateful,
		Obstacle: cmp.Or(a.Obstacle, b.Obstacle), Timeless: a.Timeless || b.Timeless, bounds: a.bounds.merge(b.bounds),
	}
	// The bounds are compared as text, which needs equal lengths: "9" sorts after "10". If they
	// cannot be compared, the merged key has no known bound.
	if a.Column == b.Column && len(a.Last) == len(b.Last) {
		both.Column, both.Last = a.Column, max(a.Last, b.Last)
	}
	return both
}

// tracer follows the missing records through a graph.
type tracer struct {
	graph   *dag.Graph
	missing map[string]int64
	// known caches the results of tracer.of. Callers must not change them.
	known map[question]*Reach
}

// question has the arguments of tracer.of.
type question struct {
	stream string
	floor  int64
}

// of returns the reach in a stream, or nil. All results up to floor count as affected.
func (t *tracer) of(stream string, floor int64) *Reach {
	r, known := t.known[question{stream, floor}]
	if known {
		return r
	}

	switch o := t.graph.Operator(stream); {
	case o == nil:
		r = t.source(t.graph.Source(stream), floor)
	case o.Sides != nil:
		r = t.join(o, floor)
	default:
		r = t.operator(o, floor)
	}
	t.known[question{stream, floor}] = r
	return r
}

// union returns the merged reach of the streams, or nil. The result is a copy, which the caller may
// change.
func (t *tracer) union(streams []string, floor int64) (all *Reach) {
	for _, name := range streams {
		all = merge(all, t.of(name, floor))
	}
	if all == nil {
		return nil
	}

	own := *all
	own.bounds = bounds{}
	maps.Copy(own.bounds, all.bounds)
	return &own
}

// source returns the reach of the lost records of s, or nil if it has none. A table with lost rows
// is an obstacle, and so are lost records with unknown times.
func (t *tracer) source(s *dag.SourceNode, floor int64) *Reach {
	latest, lacks := t.missing[s.Name]
	switch {
	// No record of s is lost, and the floor is absent or does not apply.
	case !lacks && (s.Shape.Table || floor == record.NoTime):
		return nil
	case !lacks:
		latest = floor
	case s.Shape.Table:
		return &Reach{Obstacle: "any result may need a lost row of table " + s.Name, Timeless: true, Stateful: true}
	case latest == record.EndOfTime:
		return &Reach{Obstacle: "the times of the lost records of " + s.Name + " are unknown", Timeless: true}
	}

	r := &Reach{Time: max(latest, floor), bounds: bounds{}}
	// Extraction.Program is the expression that gives the records of s their event time.
	r.bounds.setTime(steps.ComputedBy(s.Extraction.Program), r.Time)
	return r
}
