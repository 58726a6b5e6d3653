package windows

import (
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/joins"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// In batch mode the input ends, so a window can use any timestamp column and needs no watermark.
// Its bounds are then plain columns, and a GROUP BY on them gives a table that is complete when the
// input ends.

// needsNoWatermark reports whether w runs without a watermark. That requires batch mode, and a time
// column without a known timing. It is false for a SESSION and for a window on PROCTIME(). Running
// without a watermark is a fallback: b.Forms.FallBack allows it only after the statement has failed
// its ordinary checks; see clause.StreamForms.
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
// as columns. It does not apply the condition where, but leaves it in the result for the query. It
// returns nil after an error.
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
