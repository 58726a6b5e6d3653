package dag

import (
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/prune"
	"github.com/weirstream/weir/topology/step"
)

// Package rewrite adds and removes no operators. It leaves notes for single steps, such as
// "total.key may drop all columns but price". Package lower passes each note to its step. This file
// has the type of those notes, the names of the steps that can have one, and the code that drops
// the columns.
//
// ../doc.go defines "in-flight record", "stage", "shortcut" and "stamp".

// Marks are the decisions of package rewrite for one step. A rule removes no step, because a checkpoint
// may have state or in-flight records for it.
type Marks struct {
	// Presorted is true if the input of a step that sorts arrives in order. Records may then bypass
	// the queue in which the step holds them until the watermark.
	Presorted bool
	// LendsStamps is true if no reader keeps a stamp beyond its batch, so the step may reuse that
	// memory.
	LendsStamps bool
	// Keep lists the only columns that a key change passes on, or that another step buffers. It is
	// nil if the step keeps all columns. In is the shape of the step's input, and is set together
	// with Keep.
	Keep []string
	In   *format.Shape
	// IfAligned limits Keep to runs with aligned checkpoints. An unaligned checkpoint would store
	// the pruned records in flight, and an edit that reads a dropped column could not use them.
	IfAligned bool
	// BehindUnnest makes Keep pay even with one subtask: an UNNEST that is fused with the step then
	// does not write the dropped columns for each element.
	BehindUnnest bool
	// Stored lists, for each input, the only columns that the stored records are sure to have. Unlike
	// Keep, it drops nothing. Checkpoints keep the list, so that an edit which needs another column
	// can be refused. The list and its elements are nil for all columns.
	Stored [][]string
}

// Subtotals lets the UNNEST of a ROLLUP add up its rows before it copies them; see
// shortcut/subtotals.go.
type Subtotals struct {
	// Window names the only reader, and By the columns that its key reads.
	Window string
	By     []string
}

// KeyStep names the step that keys one side of o, such as total.key, or matched.left for a join. It
// returns "" if there is none.
func (o *OperatorNode) KeyStep(side int) string {
	switch {
	case o.Sides != nil:
		return o.Name + "." + SideNames[side]
	case o.Key != nil:
		return o.Name + "." + RecordKey
	}
	return ""
}

// StepsToVerb names the steps of o that may have Marks, apart from the stage Rows. An example is
// total.key, total.order and total.
func (o *OperatorNode) StepsToVerb() (names []string) {
	for side := range o.InputsBySide() {
		if name := o.KeyStep(side); name != "" {
			names = append(names, name)
		}
	}
	if o.Order != nil {
		names = append(names, o.Name+o.Order.Suffix)
	}
	return append(names, o.Name)
}

// pruner returns the function that drops the unread columns in a step, or nil if the step keeps
// all. f is the frame in which the step evaluates its expressions.
func (ctx *OperatorContext) pruner(f *expression.Frame) prune.Func {
	marks := &ctx.setup.Marks
	// A mark with IfAligned prunes records before they are sent to another subtask. That is worth
	// its cost in two cases: records may go to other instances (Remote), where it saves network
	// traffic, or the receiver reads some column (Keep is not empty), and so has less to parse.
	pays := ctx.Remote || len(marks.Keep) > 0
	if marks.Keep == nil || marks.IfAligned && !(ctx.Aligned && pays) {
		return nil
	}
	return prune.New(marks.In, marks.Keep, f)
}

// pruning returns rekey, followed by the removal of unread columns if the step has that mark.
func (ctx *OperatorContext) pruning(rekey *step.Rekey) step.Func {
	pruned := ctx.pruner(rekey.Frame)
	if pruned == nil {
		return rekey
	}
	return &prune.KeyChange{Rekey: rekey, Prune: pruned, Keep: ctx.setup.Marks.Keep}
}
