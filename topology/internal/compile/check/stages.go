package check

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A verb only declares what it needs, and this file adds the stages that provide it. Order sorts the
// verb's input by time, Sequence keeps the times of each key's results ascending, and Rows stores the
// results as a table. A fourth stage, Merge, belongs to joins and is added in sides.go. Package dag
// adjusts Order and Sequence once all readers are known. A count without a window, called total, gets:
//
//	with event time:        total.order -> total
//	with table: true too:   total.order -> total -> total.rows
//
// ../doc.go defines "final row".

// addStages gives a compiled operator its stages. It also decides whether the results have event
// time, and whether they are a table.
func (v *verbCompilation) addStages(o written.OperatorSpec) {
	node, compiled := v.node, &v.node.Compiled
	// The results of a verb with EmitsAtBarriers depend on when checkpoints are taken. No watermark
	// applies to them, so they do not count as having event time.
	node.Out.Timed = node.In.Timed && !compiled.EmitsAtBarriers
	node.Out.Table = node.PassesTable()
	// InOrder and InOrderWithExpiry ask the compiler to sort the verb's input. That applies to a
	// verb with state, and to a filter with order: event_time.
	sorts := node.Keyed || node.Op == dag.Filter && ordering.InEventTime(o.Args)
	if sorts && node.In.Timed && (compiled.Time == verb.InOrder || compiled.Time == verb.InOrderWithExpiry) {
		in := node.In
		// The stage comes after the key change, so its input has the new key expression (By).
		in.By = node.Out.By
		node.Order = dag.OrderStage(in, compiled.Arrival)
	}
	// With Supersedes, each result replaces the previous one of its key. A count that takes records
	// as they arrive (Arrival) may emit 1 for 10:05 and then 2 for 10:00, and a reader that sorts by
	// time would end with 1. The stage Sequence prevents that by raising the time of the second result.
	//
	// A top that keeps only the latest record of a key (Ranked.Latest) gets the stage even if it
	// sorts. In a stored plan it may have run on arrival, so after an upgrade its results may still
	// wait in a step downstream that sorts. New results must not be sorted before those.
	mayHaveArrived := node.In.Timed && compiled.Traits.Ranked.Latest
	if (compiled.Arrival || mayHaveArrived) && compiled.Supersedes {
		// The plan leaves the stage out if no later step sorts; see NeededSequence.
		node.Sequence = dag.SequenceStage(node.Out)
	}
	// The stage Rows stores the results if the verb makes a table, or if table: true asks for one.
	// A filter or a map over a table passes a table on already, and needs no such stage.
	if compiled.MakesTable || o.Table == "true" && !node.Out.Table {
		node.Rows, node.Out.Table = dag.RowsStage(node.Out, stage.NewRows), true
		node.Rows.Squeezes = node.Op == dag.Join
	}
	handleExpiredRows(node)
	// With table: false, the readers get only the new row of each change, or a tombstone.
	if o.Table == "false" && node.Out.Table {
		node.Unpacks, node.Out.Table, node.Out.Final = true, false, false
	}
}

// handleExpiredRows lets the stage Rows drop the rows that have expired in the verb, and sets
// Out.Final. There are two ways to drop a row. NewForgettingRows tells no reader, so the readers
// keep their copies. NewFinalRows sends a last change, so that they can free their state too.
// Neither deletes the row from an output. NewFinalRows is used whenever the results can become
// final (Out.Final), even if NewForgettingRows was chosen first. That leaves NewForgettingRows to a
// join whose rows expire, but which does not declare its results final.
func handleExpiredRows(node *dag.OperatorNode) {
	compiled := &node.Compiled
	// A join with ByPair has one result row for each matching pair. It forgets pairs if its rows
	// expire. State.Pairs lets a later edit convert the stored results to other columns.
	if two := compiled.TwoInputs; two != nil && two.ByPair && node.Rows != nil {
		node.Rows.State.Pairs = true
		if state, ok := compiled.State.(forgetter); ok && state.Forgets() {
			node.Rows.Build = stage.NewForgettingRows
		}
	}

	// A verb that works row by row, such as a map, passes the final rows of its input on.
	node.Out.Final = compiled.MakesFinal || node.In.Final && compiled.Tables == verb.RowByRow
	if node.Out.Final && node.Rows != nil {
		// A binary that knows no final rows refuses a checkpoint with State.Final. To allow a downgrade,
		// the flag stays off for the tables that such a binary can read.
		node.Rows.Build, node.Rows.State.Final = stage.NewFinalRows, !continuesWithoutFinalRows(node)
	}
}
