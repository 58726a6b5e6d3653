package rules

import (
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// The table of a top-3 has up to three rows for each key, which are told apart by a number called
// the slot. If an edit of the order empties the top, it no longer knows that slots 2 and 3 are
// taken. Their old rows would stay in the table beside the new ones. So the table must start empty
// too.
//
// ../../doc.go defines "backfill".

// RankedTableKeepsItsTop refuses the table of a top that starts empty, because that top would never
// delete the old rows. There are two exceptions. The table of a top-1 stays, because the next
// record of a key replaces its only row. For a top over a table, a backfill replaces all rows.
func (r OnInputs) RankedTableKeepsItsTop(p diff.Pair, t *decision.Transition) string {
	// For the step best.rows, owner is the new operator best. It has Mirrors if it reads a table.
	owner := p.Owners().Is
	ranker := inspect.TopOf(owner)
	// The rule concerns only the stage Rows of a top over a stream.
	if p.Is.StateKind != stage.Rows || ranker == nil || len(owner.Mirrors) > 0 {
		return ""
	}

	if r.list.To(owner.Name).Continues() {
		return ""
	}
	if ranker.RanksSeveral() || inspect.RanksSeveral(p.Before, p.Was.Name) {
		return "its state is made from " + p.Name(owner.Name) + ", which starts empty"
	}
	// Without this action, package recompute would empty the table together with its top.
	t.Do(action.OutliveTop{})
	return ""
}
