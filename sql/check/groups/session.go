package groups

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// warnOfSharedSession warns if a query groups the rows of a SESSION that has no PARTITION BY by
// columns of its input. keys are the expressions of GROUP BY. The sessions are formed before GROUP
// BY, so the rows of one key extend the session of all others.
func warnOfSharedSession(b *clause.Builder, in *relation.Relation, keys []*expr.Expr) {
	// Follow the keys back through the views that only select and filter.
	for ; in.Query != nil && in.Query.Group == nil; in = in.Query.Input {
		keys = relation.ValuesOf(columnsIn(keys, in.Columns))
	}
	sessions := in.WindowRows
	if sessions == nil || sessions.Window.Gap == 0 || len(sessions.Window.Call.Partition) > 0 {
		return
	}

	w := sessions.Window
	var names []string
	for _, c := range columnsIn(keys, sessions.Rows.Columns) {
		// The session's own time column is not suggested for PARTITION BY.
		if c.Name != w.By.Column {
			names = append(names, syntax.QuoteName(c.Name))
		}
	}
	partition := strings.Join(names, ", ")
	if len(names) > 1 {
		partition = "(" + partition + ")"
	}
	if names != nil {
		b.Warnf(w.Call.Pos, "all values of %s share one session, which ends only when the whole input pauses; write %s",
			partition, partitioned(w, partition))
	}
}

// columnsIn returns the columns that any of the values reads.
func columnsIn(values []*expr.Expr, columns []relation.Column) []relation.Column {
	return slices.DeleteFunc(slices.Clone(columns), func(c relation.Column) bool {
		return c.Read == nil || !slices.ContainsFunc(values, func(e *expr.Expr) bool { return expr.Includes(e, c.Read) })
	})
}

// partitioned returns the SQL of the SESSION w with PARTITION BY, for a message. It spells the gap
// in the largest unit that divides it.
func partitioned(w *eventtime.Window, partition string) string {
	table := "(...)"
	if w.Call.Table != "" {
		table = syntax.QuoteName(w.Call.Table)
	}
	var gap string
	for _, name := range []string{"MILLISECOND", "SECOND", "MINUTE", "HOUR", "DAY"} {
		if unit, _ := types.UnitOf(name); w.Gap%unit.Size == 0 {
			gap = fmt.Sprintf("INTERVAL '%d' %s", w.Gap/unit.Size, name)
		}
	}
	return fmt.Sprintf("SESSION(TABLE %s PARTITION BY %s, DESCRIPTOR(%s), %s)",
		table, partition, syntax.QuoteName(w.Call.Time.Name.Text), gap)
}
