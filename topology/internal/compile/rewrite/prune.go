package rewrite

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/prune"
	"github.com/weirstream/weir/topology/verb"
)

// To prune is to drop the columns that nothing reads. Both rules here ask dag.Graph.Needs which
// columns are read. They differ in their risk: a pruned record between subtasks is soon gone, but a
// pruned record in the state lacks the columns that an edit may want.

// pruneExchange drops unread columns at the key change before a verb with state, if no step stores
// those records. A later pipeline meets them only if they wait in the backlog of a TTL. For that
// case, ../migrate/waiting/pruned.go repeats how this rule chooses the columns.
//
// Below, only the price travels to the subtask of the shop, beside the key.
//
// Example of prune_exchange:
//
//	sources: {orders: {topic: orders, format: json}}
//	operators: {total: {from: orders, key: shop, aggregate: {revenue: sum(price)}}}
//	sinks: {out: {from: total, topic: out}}
//
// Before:
//
//	total.key <- orders
//	total <- total.key
//
// After:
//
//	total.key <- orders
//	    keeps only price
//	total <- total.key
func pruneExchange(g *dag.Graph, did func(step, what string)) {
	needs := g.Needs(func(o *dag.OperatorNode, side int, results needed.Columns) needed.Columns {
		if mayStore(o) {
			return needed.All()
		}
		return operatorReads(g, o, side, results)
	})

	for i := range g.Operators {
		o := &g.Operators[i]
		// The rule needs a key change before a verb with state. If the operator may store the
		// records, pruning is left to pruneState.
		if !o.Keyed || o.Key == nil || mayStore(o) {
			continue
		}
		keep := Kept(&o.In, verbReads(o, verb.Left, needs[o.Name]))
		if keep == nil {
			continue
		}

		// An unaligned checkpoint would store the pruned records in flight, so the mark has IfAligned.
		step := o.KeyStep(verb.Left)
		mark(g, step, func(m *dag.Marks) {
			m.Keep, m.In = keep, g.ShapeOf(o.From)
			// A checkpoint can store the queue of a backlog, whose rows stay whole with one subtask.
			m.IfAligned, m.BehindUnnest = true, followsUnnest(g, o) && g.BacklogStep(o) == ""
		})
		// Dropping all columns pays only if records cross the network; see pruner in dag/marks.go.
		several := "subtasks"
		if len(keep) == 0 {
			several = "instances"
		}
		did(step, "keeps "+list(keep)+", if there are several "+several+" and checkpoints are aligned")
	}
}

// followsUnnest reports whether only filters and maps lie between an UNNEST of a stream and o.
func followsUnnest(g *dag.Graph, o *dag.OperatorNode) bool {
	if len(o.From) != 1 || o.In.Table {
		return false
	}
	switch in := g.Operator(o.From[0]); {
	case in == nil:
		return false
	case in.Op == dag.Filter, in.Op == dag.Project:
		return followsUnnest(g, in)
	default:
		return in.Op == dag.Unnest
	}
}

// declareStored notes which columns the stored records of each step are sure to have. Checkpoints
// keep that list, so that an edit which needs another column can be refused.
func declareStored(g *dag.Graph) {
	needs := g.Needs(func(o *dag.OperatorNode, side int, results needed.Columns) needed.Columns {
		return operatorReads(g, o, side, results)
	})

	for i := range g.Operators {
		o := &g.Operators[i]
		var stored [][]string
		for side := range o.InputsBySide() {
			stored = append(stored, Kept(o.VerbInput(side), verbReads(o, side, needs[o.Name])))
		}
		if !slices.ContainsFunc(stored, func(columns []string) bool { return columns != nil }) {
			continue
		}

		declare := func(m *dag.Marks) { m.Stored = stored }
		if o.Order != nil {
			mark(g, o.Name+o.Order.Suffix, declare)
		}
		if onlyStores(o) {
			mark(g, o.Name, declare)
		}
	}
}

// pruneState drops the columns that Marks.Stored lacks, at the first step of an operator. That is
// the key change if there is one, because it scans the value anyway and precedes the exchange
// between subtasks. Otherwise the storing step prunes. It does so only if it sorts, because the mark
// applies to the records that the step buffers.
//
// Below, the orders that wait for the watermark in total.order have only their price.
//
// Example of prune_state:
//
//	optimizer: {prune_state: true}
//	sources: {orders: {topic: orders, format: json, time: {from: at, disorder: 5s}}}
//	operators: {total: {from: orders, key: shop, aggregate: {revenue: sum(price)}}}
//	sinks: {out: {from: total, topic: out}}
//
// Before:
//
//	total.key <- orders
//	total.order <- total.key
//	    sorts by time
//	total <- total.order
//
// After:
//
//	total.key <- orders
//	    keeps only price
//	total.order <- total.key
//	    sorts by time
//	total <- total.order
func pruneState(g *dag.Graph, did func(step, what string)) {
	for i := range g.Operators {
		o := &g.Operators[i]
		storing := o.Name
		sorts := o.Ordering.Verb.Sorts
		if o.Order != nil {
			storing, sorts = o.Name+o.Order.Suffix, o.Ordering.Order.Sorts
		}

		for side, keep := range g.Marks[storing].Stored {
			step := cmp.Or(o.KeyStep(side), storing)
			// keep is nil if no column of the side can be dropped.
			if keep != nil && (step != storing || sorts) {
				mark(g, step, func(m *dag.Marks) { m.Keep, m.In = keep, g.ShapeOf(o.InputsBySide()[side]) })
				did(step, "keeps "+list(keep))
			}
		}
	}
}

// mayStore reports whether the verb of o or the stage before it may store input values.
// TakesWholeValues is true if a verb may store, copy or read values outside of its expressions.
func mayStore(o *dag.OperatorNode) bool { return o.Order != nil || o.TakesWholeValues() }

// onlyStores reports whether the verb of o stores input values, and reads them only through
// expressions. A top does not qualify, because it also emits its stored rows.
func onlyStores(o *dag.OperatorNode) bool {
	return o.TakesWholeValues() && slices.Contains([]dag.Op{dag.Deduplicate, dag.Aggregate, dag.Join}, o.Op)
}

// operatorReads returns the columns of one side that the key and the verb of o need together.
// results are the columns that the readers of o need. A side that is a table needs all its columns,
// because a table compares whole rows to tell whether one has changed.
func operatorReads(g *dag.Graph, o *dag.OperatorNode, side int, results needed.Columns) needed.Columns {
	if o.VerbInput(side).Table {
		return needed.All()
	}
	return verbReads(o, side, results).Union(ReadByKey(g, o, side))
}

// verbReads returns the columns of one side that the verb needs. results are the columns that the
// readers of o need.
//
// Every expression counts, even if nothing reads its result, because it may fail. All columns count
// if the compiler cannot see what the verb reads, or if it writes dead letters or late records.
func verbReads(o *dag.OperatorNode, side int, results needed.Columns) (columns needed.Columns) {
	passes := o.Compiled.PassesValues
	// A table drops a change between equal rows, and pruning could make two different rows equal.
	comparesRows := o.In.Table && o.Op != dag.Join || passes && o.Rows != nil
	if o.Op == dag.Extension || o.TakesWholeValues() && !onlyStores(o) || o.WritesRejected() || comparesRows {
		return needed.All()
	}

	if passes {
		columns = results
	}
	for _, e := range o.Expressions {
		columns = columns.Union(ReadBy(e.Program, o, side))
	}
	return columns
}

// ReadByKey returns the columns that the key change of one side reads.
func ReadByKey(g *dag.Graph, o *dag.OperatorNode, side int) needed.Columns {
	key := o.KeyOf(side)
	if key == nil {
		return needed.Columns{}
	}
	return fieldsOf(key.Program, g.ShapeOf(o.InputsBySide()[side]))
}

// ReadBy returns the columns of one side that an expression of the verb reads.
func ReadBy(e *expression.Program, o *dag.OperatorNode, side int) (columns needed.Columns) {
	in := o.VerbInput(side)
	if o.Op != dag.Join {
		return fieldsOf(e, in)
	}

	for _, name := range e.Names() {
		switch of, field := expression.SideOf(name); {
		case of != side:
		case field == "" || field == dag.WholeValue: // the whole side, as in left or left.value
			return needed.All()
		// left.key reads the record's key, unless the side has a column of that name.
		case field != dag.RecordKey || in.Fields.Index(field) >= 0:
			columns = columns.With(field)
		}
	}
	return columns
}

// fieldsOf returns the columns that an expression over one input reads. An attribute such as
// timestamp is not a column. dag.WholeValue is the name "value", which reads all columns.
func fieldsOf(e *expression.Program, in *format.Shape) (columns needed.Columns) {
	for _, name := range e.Names() {
		if name == "" || name == dag.WholeValue {
			return needed.All()
		}
		// If a step has keyed the stream by a field that is named like an attribute, that name
		// counts as a column.
		if !expression.Attribute(name) || name == in.Key.Name {
			columns = columns.With(name)
		}
	}
	return columns
}

// Kept returns the columns that pruned values of a shape have, or nil if nothing can be dropped. A
// typed row keeps an unread column if null would save little space there, as for a number.
func Kept(shape *format.Shape, required needed.Columns) []string {
	if shape.Format == format.JSON {
		return required.Names()
	}
	names := []string{}
	for _, c := range shape.Fields.Columns {
		if required.Has(c.Name) || !prune.Shrinks(c.Type) {
			names = append(names, c.Name)
		}
	}
	if len(names) == len(shape.Fields.Columns) {
		return nil
	}
	return names
}

// list returns the columns as a text for weir plan.
func list(columns []string) string { return cmp.Or(strings.Join(columns, ", "), "no column") }
