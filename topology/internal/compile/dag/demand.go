package dag

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/verb"
)

// A step can skip work that no reader needs. With time.order: on_demand, a table need not sort its
// changes by time if only a sink reads it, but it must if a window follows. This file collects such
// needs from the sinks to the sources: each operator adds its own needs, and those of its readers,
// to its inputs.
//
// ../doc.go defines "stamp", "backlog" and "lookup".

// Demand tells what the operators and sinks downstream need of a stream.
type Demand struct {
	// Columns are the top-level fields that can affect a result. A field that an operator stores,
	// but that nothing reads afterwards, is not among them.
	Columns needed.Columns
	// Stamps is true if the records have event time and reach a keyed step, which may sort them.
	Stamps bool
	// KeepsStamps is true if the records reach code that may keep a stamp beyond its batch.
	KeepsStamps bool
	// Order is true if a step relies on the changes of tables being made in the order of time.
	Order bool
	// Lateness is true if a record, or a result that it causes, can be late for an operator.
	Lateness bool
	// Expiry is true if an operator expires state. A source without event time then estimates a
	// watermark from Kafka timestamps.
	Expiry bool
	// Sorted is true if an operator downstream has a TTL. When the job catches up on a backlog, that
	// operator may sort its input by time. A partition that is read far ahead of the others would
	// otherwise expire keys that are still in use.
	Sorted bool
	// History is false for a table that serves only joins with at: latest. These joins want the
	// current rows, so nothing waits for its watermark.
	History bool
	// AsOf is true if the rows of a table reach a join with at: as_of. Current is true if they reach
	// any other result.
	AsOf, Current bool
	// Windows is true if the rows of a table reach the verb window_rows.
	Windows bool
	// Listed is true if the changes of a table reach the verb to_changelog, directly or through steps that
	// handle each row alone.
	Listed bool
	// TableDeletes is true if the stream's tombstones are meant to delete rows of a table downstream.
	// SinkDeletes is true if they are meant to reach a sink. See addDeletes.
	TableDeletes, SinkDeletes bool

	// kafkaTime is true if a step reads the Kafka timestamps of the records beside their event times.
	kafkaTime bool
	// read is true if the stream has a reader. scanned is true if it has only one, which has no
	// on_error of its own, and parses each value or leads to a step that does. The validation of
	// JSON can then be left to that reader; see validate.go.
	read, scanned bool
	// onlyJoins is true if all readers are joins, directly or through maps over a table.
	onlyJoins bool
	// joinKeys are the columns from which such joins compute their keys.
	joinKeys needed.Columns
}

// Complete derives the facts that depend on the readers of each stream. Call it after the last node
// has been added.
func (g *Graph) Complete() {
	g.spreadOrderSettings() // sets Pace.Fixed, which addReader needs for Demand.Order
	// Start with the needs of the sinks, and then visit each operator before its inputs.
	for _, sink := range g.Sinks {
		for _, name := range sink.From {
			g.Stream(name).Demand = Demand{History: true, Current: true, SinkDeletes: true, read: true}
		}
	}
	for i := range slices.Backward(g.Operators) {
		o := &g.Operators[i]
		for side, streams := range o.InputsBySide() {
			for _, name := range streams {
				g.Stream(name).Demand.addReader(o, side, g.TTLOf(o) > 0)
			}
		}
	}
	// The order matters. placeOrder needs all stages, findOrderings and borrowRows need its result,
	// and findTableWaits and findMoves need the orderings.
	g.addSortingStages()
	g.findNeededColumns()
	g.placeOrder()
	g.findOrderings()
	g.findTableWaits()
	g.borrowRows()
	g.findMoves()
	g.findReplacements()
	g.placeValidation()
}

// addReader adds the needs of the reader o to d, the demand on one of its input streams. The Demand
// of o itself must be complete. Most lines have one form: the stream must provide something if an
// earlier reader needs it, if o does, or if the readers of o do. hasTTL is true if a TTL applies to
// o.
func (d *Demand) addReader(o *OperatorNode, side int, hasTTL bool) {
	c := &o.Compiled
	d.Stamps = d.Stamps || o.In.Timed && (o.ByKey() || o.NeedsStamps())
	d.KeepsStamps = d.KeepsStamps || o.KeepsStamps()
	d.Lateness = d.Lateness || o.Demand.Lateness || c.ReportsLate
	d.Expiry = d.Expiry || o.Demand.Expiry || c.Time == verb.InOrderWithExpiry || c.Time == verb.OnArrivalWithExpiry
	d.Sorted = d.Sorted || o.Demand.Sorted || hasTTL
	d.kafkaTime = d.kafkaTime || o.Demand.kafkaTime || o.readsKafkaTime()
	d.Order = d.Order || o.needsOrder(side)
	d.History = d.History || o.needsHistory(side)
	d.Listed = d.Listed || o.listsChanges()
	d.addVersionReader(o, side)
	if o.PassesTombstones() {
		d.addDeletes(o)
	}
	d.addJoinReader(o, side)
	// Only a sole reader can take over the validation, so a second reader resets scanned.
	d.scanned, d.read = !d.read && o.scansForInput(), true
}

// listsChanges reports whether each change of the input of o becomes a record, in o or downstream.
func (o *OperatorNode) listsChanges() bool {
	isLister := o.In.Table && o.Compiled.Tables == verb.Changes && !o.Keyed && o.Rows == nil
	return isLister || o.PassesTable() && o.Demand.Listed
}

// LooksUpTopic reports whether o looks up the current rows of a table that is no file.
func (g *Graph) LooksUpTopic(o *OperatorNode) bool {
	return o.Sides != nil && o.Compiled.TwoInputs.AwaitsTable && g.File(o.Sides[verb.Right].From[0]) == nil
}

// PassesEachChange reports whether each record of the streams stands for exactly one input record,
// and has its Kafka timestamp. A lookup uses those timestamps to tell whether a row changed before
// or after a record of its stream.
//
// A result of an aggregate, a join or a ranking stands for several records, and has the timestamp
// of only one. A lookup that relied on that timestamp could miss an earlier change.
func (g *Graph) PassesEachChange(streams []string) bool {
	return !slices.ContainsFunc(streams, func(name string) bool {
		o := g.Operator(name)
		switch {
		case o == nil: // a source
			return false
		case o.Sides != nil:
			// Among joins, only a lookup (AwaitsTable) qualifies, and only without the stage Merge,
			// which can turn two changes of a row into one.
			return !o.Compiled.TwoInputs.AwaitsTable || o.Merge != nil || !g.PassesEachChange(o.Sides[verb.Left].From)
		}
		return !o.passesEachChange() || !g.PassesEachChange(o.From)
	})
}

// passesEachChange reports whether each result of an operator with one input stands for exactly one
// of its records.
//
// That holds for a verb that handles each record or row alone (rowByRow), even if it stores its
// result for each row (StoresResults). It also holds for a top that only gives rows a new key
// (OnlyRekeys), or in which each record replaces the row of its key (Latest).
func (o *OperatorNode) passesEachChange() bool {
	traits := &o.Compiled.Traits
	// last_row (LatestWins) hides a row while a later one has the same key. That cannot happen if
	// all rows get different keys (UniqueKey).
	if traits.LatestWins {
		return traits.UniqueKey
	}
	rowByRow := o.Compiled.State == nil || o.PassesTable() || traits.Results == verb.OneAtMost || traits.StoresResults
	return rowByRow || traits.Ranked.OnlyRekeys || traits.Ranked.Latest
}

// readsKafkaTime reports whether an expression of o reads the Kafka timestamp, or o is a lookup.
// A lookup compares Kafka timestamps to tell whether a row changed before or after a record.
func (o *OperatorNode) readsKafkaTime() bool {
	for side := range o.InputsBySide() {
		if key := o.KeyOf(side); key != nil && key.Program.ReadsKafkaTimestamp() {
			return true
		}
	}

	isLookup := o.Sides != nil && o.Compiled.TwoInputs.AwaitsTable
	reads := func(e VerbExpression) bool { return e.Program.ReadsKafkaTimestamp() }
	return isLookup || slices.ContainsFunc(o.Expressions, reads)
}

// addDeletes notes where the tombstones go that o passes on: to a table, or to a sink. A sink
// expects none after a filter that drops them on purpose.
func (d *Demand) addDeletes(o *OperatorNode) {
	d.TableDeletes = d.TableDeletes || o.Demand.TableDeletes || o.Rows != nil
	d.SinkDeletes = d.SinkDeletes || o.Demand.SinkDeletes && !o.FiltersTombstones()
}

// needsHistory reports whether one side of o needs each change of a table, and not only its current
// rows. Two readers do not: the right side of a join with at: latest, and a filter or a map that
// passes the table on, without storing it, to readers that need no history.
func (o *OperatorNode) needsHistory(side int) bool {
	if o.Sides != nil {
		return side == verb.Left || !o.Compiled.TwoInputs.AwaitsTable
	}
	return !o.PassesTable() || !o.Out.Table || o.Rows != nil || o.Demand.History
}

// PassesTombstones reports whether a tombstone in the input of o is one in its results.
func (o *OperatorNode) PassesTombstones() bool { return o.Compiled.Tables == verb.RowByRow }

// NeedsStamps reports whether a later step may sort the results of the verb of o, and so needs
// their stamps. That is the stage Rows of o, or a keyed step downstream.
func (o *OperatorNode) NeedsStamps() bool { return o.Out.Timed && (o.Rows != nil || o.Demand.Stamps) }

// KeepsStamps reports whether o or a reader may keep a pointer to a stamp after its batch, as a
// call does while it waits for its reply. An Extension runs code that the compiler cannot inspect,
// so it may do that too. The memory of stamps cannot be reused then; see rewrite/stamps.go.
func (o *OperatorNode) KeepsStamps() bool {
	return o.Op == Extension || o.Compiled.Async || o.Demand.KeepsStamps
}

// findNeededColumns sets Demand.Columns of all streams.
func (g *Graph) findNeededColumns() {
	for name, columns := range g.Needs((*OperatorNode).columnsFor) {
		g.Stream(name).Demand.Columns = columns
	}
}

// columnsFor returns the input columns of one side that o needs. The parameter results has the
// columns of its output that its readers need.
func (o *OperatorNode) columnsFor(side int, results needed.Columns) needed.Columns {
	return o.ReadColumns(side, nil).Union(o.PassedColumns(results))
}

// NeededColumns returns the columns of one side that o or its readers look at.
func (o *OperatorNode) NeededColumns(side int) needed.Columns {
	return o.columnsFor(side, o.Demand.Columns)
}

// PassedColumns returns those of the given columns that the results of o take over from its input.
// Edits lists the fields that o sets or drops. A path of length 1 names a whole column.
func (o *OperatorNode) PassedColumns(columns needed.Columns) needed.Columns {
	if !o.KeepsFields() {
		return needed.Columns{}
	}
	for _, e := range o.Edits() {
		if len(e.Path) == 1 {
			columns = columns.Without(e.Path[0])
		}
	}
	return columns
}

// ReadColumns returns the columns of one side that o itself looks at. It omits the expressions
// whose names skip reports true for, but never the key or the condition of a join. skip may be nil.
func (o *OperatorNode) ReadColumns(side int, skip func(name string) bool) (columns needed.Columns) {
	// With OnlyExpressions or OpaqueValues, a verb declares that it reads values only through its
	// expressions. A verb with two inputs needs OpaqueValues. Any other verb may read every column.
	if onlyExpressions := o.Compiled.OnlyExpressions && o.Sides == nil; !onlyExpressions &&
		!o.Compiled.Traits.OpaqueValues {
		return needed.All()
	}
	if key := o.KeyOf(side); key != nil {
		columns = columns.WithPaths(key.Program.Paths()...)
	}
	for _, e := range o.Expressions {
		// skip gets only a name, and a result column of a join may have the same name as the join's
		// condition. isCondition keeps the condition from being skipped with that column.
		if skip == nil || o.isCondition(e.Program) || !skip(e.Arg.Name) {
			columns = columns.WithPaths(o.pathsInto(side, e.Program)...)
		}
	}
	for _, e := range o.Edits() {
		// To set or drop a nested member of a row, such as address.zip, the verb must parse the
		// column that contains it.
		if len(e.Path) > 1 && o.In.Format == format.Row {
			columns = columns.WithPaths(e.Path)
		}
	}
	return columns
}

// isCondition reports whether p is an expression over two inputs that computes no result.
func (o *OperatorNode) isCondition(p *expression.Program) bool {
	computed := func(out OutputField) bool { return slices.Contains(out.Programs, p) }
	return o.Sides != nil && !slices.ContainsFunc(o.Outputs, computed)
}

// pathsInto returns the paths into the values of one side that an expression of the verb reads. In
// a join, left.price gives [price] for the left side, and nothing for the right. The name "value"
// (WholeValue) reads a record's entire value, so left.value gives the empty path.
func (o *OperatorNode) pathsInto(side int, p *expression.Program) (paths [][]string) {
	for _, path := range p.Paths() {
		switch {
		case o.Sides == nil || len(path) == 0:
			paths = append(paths, path)
		case path[0] != SideNames[side]: // the path leads into the other side
		case len(path) > 1 && path[1] == WholeValue:
			paths = append(paths, nil)
		default:
			paths = append(paths, path[1:])
		}
	}
	return paths
}
