package netting

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/facts/unique"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/keycover"
	"github.com/weirstream/weir/topology/verb"
)

// This file finds the streams that can have a transient row: one that is the right result for no
// prefix of the input. There are two causes:
//
//	One record has several effects.  A transfer lowers one account and raises another, and the sum
//	                                 of all accounts is wrong in between.
//	Records overtake each other.     After a second change of the key, the records of a partition
//	                                 reach an operator through different subtasks.
//
// The facts travel from the sources to the sinks, where Decide reads them.
//
// In orders -> count by shop -> count of shops by n, the first count is exact after each order. The
// second gets two changes for one order: a shop leaves n = 1, and enters n = 2. So its results are
// transient. A gap is milder: each row is right, but a key has none for a moment.
//
// ../doc.go defines "due time" and "top".

// flow tells how the records of a stream relate to those of the input partitions.
type flow struct {
	// topics are the inputs of the job that cause the records. If two inputs of an operator share
	// one, a record can arrive twice.
	topics []string
	// several is true if one input record can cause several records.
	several bool
	// exchanged is true if the records of a partition can be in different subtasks. reordered is true
	// if they have got another key since, under which they can overtake each other.
	exchanged, reordered bool
	// onArrival is true downstream of an operator with the option order: arrival. The records that
	// one input record causes may have different times there.
	onArrival bool
	// rows is true if each record replaces the previous one of its key. Decide ignores the field
	// transient otherwise, because net changes would drop records that nothing replaces.
	rows bool
	// transient is true if a record can reflect a part of an input record, or lack an earlier one.
	transient bool
	// merged is true if only a table that sorts by event time keeps the records from being transient.
	// That can fail after a quiet period; see Sinks.Merged.
	merged bool
	// copied is true if the stream is a mere copy of source tables: each row stems from one row of
	// such a table, and no two rows stem from the same one. Filters and maps keep that property.
	// A union of such streams has no transient rows, and keeping their latest rows under a new key
	// causes only gaps. The field is unrelated to a sorted copy (Pace.Copied).
	copied bool
	// gaps is true if a key can lack its row for a moment, even if transient is false.
	gaps bool
}

// flowsOf returns the flow of each stream. A source that reads a file has the zero flow. With the
// option topology.WithNettedCopies (NetsCopies), no flow is copied, so a mere copy of a table can
// get net changes too.
func flowsOf(g *dag.Graph) map[string]flow {
	flows := map[string]flow{}
	for i := range g.Sources {
		if s := &g.Sources[i]; s.File == nil {
			topics := []string{cmp.Or(s.Topic, s.TopicPattern)}
			// The stage Rows of a table needs each record in the subtask of its key, hence exchanged.
			isTable := s.Rows != nil
			flows[s.Name] = flow{topics: topics, exchanged: isTable, rows: isTable, copied: isTable && !g.NetsCopies}
		}
	}

	for i := range g.Operators {
		s := operatorIn(g, i, flows)
		flows[s.Name] = s.results()
	}
	return flows
}

// operator is a node with the flow of all its inputs. Its Key is nil if the records keep their
// keys. Its Rows is nil unless it stores its results as a table.
type operator struct {
	*dag.OperatorNode
	graph *dag.Graph
	in    flow
	// rejoins is true if a topic feeds several of the inputs.
	rejoins bool
}

// operatorIn returns operator i of g. flows must have its inputs.
func operatorIn(g *dag.Graph, i int, flows map[string]flow) operator {
	o := operator{OperatorNode: &g.Operators[i], graph: g, in: flow{copied: true}}
	for _, name := range o.Inputs() {
		o.addInput(flows[name])
	}
	return o
}

// addInput merges the flow of one more input into o.in.
func (o *operator) addInput(f flow) {
	in := &o.in
	topics := dag.Union(in.topics, f.topics)
	// If two inputs share a topic, as in a self-join, one record arrives twice.
	o.rejoins = o.rejoins || len(topics) < len(in.topics)+len(f.topics)

	in.topics = topics
	// Most facts hold for the union if they hold for any input. Records that have changed their
	// subtask can overtake each other once this operator gives them another key.
	in.several = in.several || f.several || o.rejoins
	in.exchanged = in.exchanged || f.exchanged
	in.reordered = in.reordered || f.reordered || f.exchanged && o.Key != nil
	in.onArrival = in.onArrival || f.onArrival || o.Compiled.Arrival
	// A gap stays a gap behind a filter or a map. A count would turn it into a wrong number.
	in.transient = in.transient || f.transient || f.gaps && !o.mapsRows()
	in.merged = in.merged || f.merged
	in.gaps = in.gaps || f.gaps
	// The union is a copy only if all inputs are, and no source row arrives twice.
	in.copied = in.copied && f.copied && !o.rejoins
	// Several inputs can have different rows under one key, which do not replace each other.
	in.rows = f.rows && len(o.Inputs()) == 1
}

// results returns the flow behind the operator.
func (o *operator) results() flow {
	out := o.in
	out.several = out.several || o.multiplies()
	// Keyed state (ByKey) and a stage Rows both need each record in the subtask of its key.
	out.exchanged = out.exchanged || o.ByKey() || o.Rows != nil
	out.transient = o.makesTransientRows()
	// A table that sorts merges all changes with one due time, which hides the rows in between.
	// That fails behind order: arrival, where the effects of one record can have different times.
	if out.transient && o.Ordering.Rows.Sorts && !o.in.onArrival {
		out.transient, out.merged = false, true
	}
	out.gaps = out.gaps && o.mapsRows()
	out.copied = out.copied && (o.mapsRows() || o.unites())
	if out.transient && o.in.copied && o.Compiled.Traits.LatestWins {
		// Each result is a whole input row. But if a key passes from one row to another, the
		// deletion can overtake the insertion.
		out.transient, out.gaps = false, true
	}

	// Records still replace each other behind a verb that keeps their key, and has at most one
	// result for each.
	keepsRows := out.rows && o.Key == nil && o.Compiled.Traits.Results == verb.OneAtMost
	out.rows = o.Out.Table || o.updatesRows() || keepsRows
	return out
}

// mapsRows reports whether each row of a table has at most one result, which keeps its key. That
// holds for a filter or a map (PassesTable), but not for flat_map (ExpandsTable).
func (o *operator) mapsRows() bool {
	return o.PassesTable() && !o.ExpandsTable() && o.Key == nil && len(o.From) == 1
}

// unites reports whether the results are the rows of all inputs, each under a key of its own. A
// Merger is a verb that makes one table of several.
func (o *operator) unites() bool { return o.Merger() != nil && o.Key == nil }

// updatesRows reports whether the verb has one changing result for each key. Supersedes means that
// each result replaces the previous one. A top with windows (Closes) does not count, because the
// results of one window do not replace those of another.
func (o *operator) updatesRows() bool {
	return o.Compiled.Supersedes && (o.Op != dag.TopN || !o.Closes())
}

// multiplies reports whether one record can have several results. A running total (RunningRows) has
// one result. So has a top with output: rows that adds no rank or row number to their keys
// (Ranked.Numbered), because it then keeps only one row for each key.
func (o *operator) multiplies() bool {
	if o.In.Table && o.Key != nil { // a row that moves changes two keys
		return true
	}
	traits := &o.Compiled.Traits
	isOneRow := traits.Results == verb.RunningRows || traits.Ranked.Rows && !traits.Ranked.Numbered
	return traits.Results != verb.OneAtMost && !isOneRow
}

// makesTransientRows reports whether the verb passes transient rows on, or causes its own. A verb
// that emits only at checkpoints shows nothing in between.
func (o *operator) makesTransientRows() bool {
	c := &o.Compiled
	switch {
	case c.EmitsAtBarriers:
		return false
	case o.in.transient:
		return true
	case o.in.copied && o.unites():
		return false
	// A join of tables can show half of an update if one record reaches both sides, or if each pair of
	// rows has a key of its own (ByPair).
	case c.TwoInputs != nil && c.MakesTable:
		return o.rejoins || c.TwoInputs.ByPair
	case o.In.Table:
		return !o.keepsRowsApart()
	// The results are a plain stream, in which no record replaces another.
	case o.Rows == nil && !o.updatesRows():
		return false
	// One record has several results, and those are not totals of a key or a window.
	case o.multiplies() && !c.Traits.Results.Summarize():
		return true
	}
	// What remains has one changing row for each key of a stream, such as a running total. It has
	// the two causes above. Sorting by time removes the second.
	return o.in.several || o.in.reordered && !o.FollowsTime()
}

// keepsRowsApart reports whether each key of the results depends on one key of the input table. A
// new key qualifies if it is known to be unique, or if it reads only the old key and keeps
// different keys distinct. From [shop, day], the key [day, shop] does, and shop does not.
func (o *operator) keepsRowsApart() bool {
	switch {
	case len(o.From) > 1:
		return false
	// Bypass is true if the primary key of the source already keeps the rows apart.
	case o.Key == nil, o.graph.Shortcuts.Bypass(o.Name), o.Compiled.Traits.UniqueKey && !o.in.several:
		return true
	}
	return keepsApart(o.graph, o.From[0], o.Key)
}

// keepsApart reports whether key reads only the keys of a table, and keeps different ones distinct.
func keepsApart(g *dag.Graph, table string, key *dag.KeyChange) bool {
	if slices.ContainsFunc(key.Program.Names(), func(name string) bool { return name != dag.RecordKey }) {
		return false
	}
	return keycover.LayoutOf(g, table).Judge(keycover.Reads(key.Program)...) == unique.Distinct
}
