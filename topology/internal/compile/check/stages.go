package check

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A verb only states its needs, and this file adds the stages that meet them; dag/stages.go lists
// those. A running count called total gets:
//
//	with event time:        total.order -> total
//	with table: true too:   total.order -> total -> total.rows
//
// ../doc.go defines "final row".

// addStages gives a compiled operator its stages, and tells what its results are.
func (v *verbCompilation) addStages(o written.OperatorSpec) {
	node, compiled := v.node, &v.node.Compiled
	node.Out.Timed = node.In.Timed && !compiled.EmitsAtBarriers
	node.Out.Table = node.PassesTable()
	sorts := node.Keyed || node.Op == dag.Filter && ordering.InEventTime(o.Args)
	if sorts && node.In.Timed && (compiled.Time == verb.InOrder || compiled.Time == verb.InOrderWithExpiry) {
		in := node.In
		in.By = node.Out.By
		node.Order = dag.OrderStage(in, compiled.Arrival)
	}
	// Releases took the latest row on arrival in any case. Its earlier results may still wait downstream.
	mayHaveArrived := node.In.Timed && compiled.Traits.Ranked.Latest
	if (compiled.Arrival || mayHaveArrived) && compiled.Supersedes {
		node.Sequence = dag.SequenceStage(node.Out)
	}
	if compiled.MakesTable || o.Table == "true" && !node.Out.Table {
		node.Rows, node.Out.Table = dag.RowsStage(node.Out, stage.NewRows), true
	}
	handleExpiredRows(node)
	if o.Table == "false" && node.Out.Table {
		node.Unpacks, node.Out.Table, node.Out.Final = true, false, false
	}
}

// handleExpiredRows tells whether the results of an operator become final, and lets its table drop them.
func handleExpiredRows(node *dag.OperatorNode) {
	compiled := &node.Compiled
	if two := compiled.TwoInputs; two != nil && two.ByPair && node.Rows != nil {
		node.Rows.State.Pairs = true
		if state, ok := compiled.State.(forgetter); ok && state.Forgets() {
			node.Rows.Build = stage.NewForgettingRows
		}
	}

	node.Out.Final = compiled.MakesFinal || node.In.Final && compiled.Tables == verb.RowByRow
	if node.Out.Final && node.Rows != nil {
		node.Rows.Build, node.Rows.State.Final = stage.NewFinalRows, !continuesWithoutFinalRows(node)
	}
}
