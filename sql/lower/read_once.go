package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A job reads a filled table once in its life. If it joins that table with a topic that goes on,
// later records meet only the rows of the first start. This file warns of such joins.

// warnOfReadOnce checks each join of a job's outputs.
func (l *lowering) warnOfReadOnce() {
	for _, r := range relationsOf(l.Outputs) {
		if r.Join == nil {
			continue
		}
		switch left, right := r.Join.Left, r.Join.Right; {
		case readsEndlessTable(left) && !readsEndlessTable(right):
			l.warnOfFiniteSide(r, right)
		case readsEndlessTable(right) && !readsEndlessTable(left):
			l.warnOfFiniteSide(r, left)
		}
	}
}

// readsEndlessTable reports whether a side reads a table that never ends, such as a topic without
// 'scan.bounded.mode'.
func readsEndlessTable(side *relation.Side) bool {
	return slices.ContainsFunc(upstream(nil, side.Input), func(r *relation.Relation) bool {
		return r.Table != nil && !r.Table.IsFilled() && r.Table.File == "" && r.Table.Until == ""
	})
}

// warnOfFiniteSide warns about a side of the join r that gets no rows after the job's first start.
func (l *lowering) warnOfFiniteSide(r *relation.Relation, side *relation.Side) {
	for _, in := range upstream(nil, side.Input) {
		// Nobody expects a job to follow a file, so only a database gets this warning.
		if t := in.Table; t != nil && t.IsFilled() && !t.IsFiles() && !t.Destination.ReadOnce {
			l.report.WarnOnce(r.Pos, "the job reads "+t.Name+" once, at its first start, so the join never sees a later "+
				"change; to look up the current rows, write JOIN "+syntax.QuoteName(t.Name)+" FOR SYSTEM_TIME AS OF "+
				"PROCTIME(), or accept this with '"+connector.ReadOnceOption+"' = 'true' in that table")
		}
	}
}
