package rules

import (
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// The table of a top-3 has one row for each list and slot. If an edit of the order empties the top,
// it no longer knows that slots 2 and 3 are taken. Their old rows would stay in the table beside
// the new ones. So the table must start empty too.
//
// ../../doc.go defines "backfill".

// RankedTableKeepsItsTop refuses the table of a top over a stream that starts empty, because that
// top would not free a slot. The next record of a key replaces the row of a top-1, and a backfill
// those of a top over a table.
func (r OnInputs) RankedTableKeepsItsTop(p diff.Pair, t *decision.Transition) string {
	owner := p.Owners().Is
	ranker := inspect.TopOf(owner)
	if p.Is.StateKind != stage.Rows || ranker == nil || len(owner.Mirrors) > 0 {
		return ""
	}

	if r.list.To(owner.Name).Continues() {
		return ""
	}
	if ranker.RanksSeveral() || inspect.RanksSeveral(p.Before, p.Was.Name) {
		return "its state is made from " + p.Name(owner.Name) + ", which starts empty"
	}
	t.Do(action.OutliveTop{})
	return ""
}
