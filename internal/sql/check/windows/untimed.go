package windows

import (
	"github.com/weirstream/weir/internal/sql/check/clause"
	"github.com/weirstream/weir/internal/sql/check/joins"
	"github.com/weirstream/weir/internal/sql/eventtime"
	"github.com/weirstream/weir/internal/sql/relation"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// In the batch mode, a window may go by any timestamp. Its bounds are then plain columns, and a group
// by them is a table that is complete when the input ends.

// needsNoWatermark reports whether w is such a window: the script is in the batch mode, and w goes
// by a timestamp that is not tied to the event time. A SESSION and a window on PROCTIME() never
// are. This plan is a fallback, which only a statement that is otherwise invalid may use; see
// clause.StreamForms.
func needsNoWatermark(b *clause.Builder, w *eventtime.Window, in *clause.Input) bool {
	if !b.Session.Batch || w.Kind == "SESSION" || !w.By.Type.IsTimestamp() || relation.IsProcTime(w.By, in.Names.Columns) {
		return false
	}

	columns := in.TimedColumns()
	if in.Updating {
		columns = rowTimes{}.of(in.Relation)
	}
	return !relation.TimingOf(w.By, columns).Known && b.Forms.FallBack()
}

// untimedRows returns the rows of in, once for each window of w that contains them, with the bounds
// as columns.
func untimedRows(
	b *clause.Builder, q clause.Context, w eventtime.Window, in *clause.Input, where *syntax.Expr,
) *clause.Input {
	if w.OnlyGroups() {
		b.Unsupported(w.Call.Pos, w.Kind+" over the days of "+w.Zone+" without a WATERMARK", "declare one")
		return nil
	}

	copies := eachWindow(b.Binder, &w)
	rows := joins.Expand(b, q, in, copies, relation.WithoutTiming(relation.WindowColumns(&w, false)))
	if rows != nil {
		rows.Closed, rows.Where = &w, where
	}
	return rows
}
