package groups

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// This file has the parts of GROUP BY that concern time. A group is emitted once if the event time
// tells when it is complete. That is so for a window, and also for a key that stays close to the
// event time, such as the window_end of a view.

// closingKey is a key of GROUP BY that stays within a bounded distance of the event time. In GROUP
// BY shop, window_end over a view of windows, no row for 11:00 can come once the watermark has
// passed 11:00, so the group can be emitted once. To do that with the ordinary window operator, the
// event time of each row is set to the last time at which its group can have a row, and a window of
// one millisecond closes the group there.
type closingKey struct {
	value  *expr.Expr
	timing eventtime.Timing
	// inputs has the columns of the input, from which the timings of other keys follow.
	inputs []relation.Column
}

// findClosingKey returns the key that closes a group soonest, or nil if none can. Such a key must
// be in all grouping sets, have a known timing, never be null, and have one value for each row. The
// bound of a hopping window fails the last test, because a row is in several windows. The input
// must be a stream.
func findClosingKey(in *clause.Input, keys []*expr.Expr, sets relation.GroupingSets) *closingKey {
	inputs := in.TimedColumns()

	var found []closingKey
	for _, key := range expr.KeyParts(sets.InAll(keys)) {
		if t := relation.TimingOf(key, inputs); t.Known && !t.Nullable && !key.Has(expr.ReadsHop) {
			found = append(found, closingKey{key, t, inputs})
		}
	}
	if in.Updating || found == nil {
		return nil
	}

	// Prefer the keys whose timing names a window. For CUMULATE, that picks window_end and not
	// window_start: several windows share a start, and each is complete at its own end.
	hasWindow := func(k closingKey) bool { return k.timing.Window != nil }
	if slices.ContainsFunc(found, hasWindow) {
		found = slices.DeleteFunc(found, func(k closingKey) bool { return !hasWindow(k) })
	}
	return new(slices.MinFunc(found, func(a, b closingKey) int {
		return cmp.Compare(a.timing.LongestWait(), b.timing.LongestWait())
	}))
}

// overTable reports whether the key is a bound of a window over changing rows.
func (k *closingKey) overTable() bool { return k.timing.Window != nil && k.timing.Window.OverTable }

// close makes g emit each group once, by a window of one millisecond. If a row can be earlier than
// the last event time of its group, Retime first moves it to that time.
func (k *closingKey) close(g *relation.Group) {
	g.Window = &eventtime.Window{Size: 1, Every: 1}
	if wait := k.timing.LongestWait(); wait > 0 {
		// End is the time just after the group's last possible row, hence the -1.
		g.Retime = &eventtime.Retime{From: expr.Later(k.timing.End(k.value), -1), Later: wait}
		g.Retime.From.Pos = g.Pos
	}
}

// describe sets the Timing of each part of the key in the results, which tells later steps how far
// that column is from the event time. values computes the parts.
//
// Lag is the event time minus the column. The event time of a result is the closing key plus the
// upper limit of its Lag. Each bound of a window is the end of that window plus its FromEnd, so the
// lag of another bound differs by the difference of their FromEnd. For a bound in local time, a
// change of the clocks (ClockChange) can add to that.
func (k *closingKey) describe(parts []relation.Column, values []*expr.Expr, sets relation.GroupingSets) {
	for i, value := range values {
		t := relation.TimingOf(value, k.inputs)
		// A result has the time at which its group closes. The closing key, and any other bound of
		// the same window, is at a known distance from that time. Every other column may be older
		// by as long as its row has waited.
		if expr.SameText(value, k.value) || t.SharesWindow(k.timing) {
			lag := k.timing.FromEnd + k.timing.Lag.Upper - t.FromEnd
			t.Lag = eventtime.Span{Lower: lag, Upper: lag + k.timing.ClockChange()}
		} else {
			t = t.HeldFor(k.timing.LongestWait())
		}

		// The column is null in a grouping set that lacks it. Absent, which says that it is null only
		// where a side of a full join is missing, then no longer holds.
		if sets != nil && sets.Lacking(value) != nil {
			t.Nullable, t.Absent = true, eventtime.Absence{}
		}
		parts[i].Timing = t
		// Repeats marks a local bound that two windows can share when the clocks go back.
		parts[i].Repeats = k.overTable() && relation.ReadsRepeatedBound(value, k.inputs)
	}
}

// enterWindow prepares the rows of q for the window of group. If the window goes by another time
// than the event time, it makes that time the event time. For a window in FROM, it also divides the
// WHERE; see placeConditions. It also drops the rows whose time is null, because they are in no
// window.
func (g *grouping) enterWindow(q *relation.Query, in *clause.Input, keys []*expr.Expr, group *relation.Group) {
	w := group.Window
	group.Retime = eventtime.RetimeTo(w.By, w.Timing)

	// Names.Bound is set only for a window in GROUP BY. WHERE applies before such a window, and so
	// stays as it is.
	if in.Names.Bound == nil {
		g.placeConditions(q, w, append(group.Sets.InAll(keys), w.Time))
	}
	if w.Timing.Nullable {
		q.Where = g.And(q.Where, g.IsNotNull(w.By))
	}
}

// placeConditions divides the WHERE of a query that reads a hopping window or a session in FROM.
// Their bounds have no value before GROUP BY, so a condition on the bounds moves to HAVING. For a
// session, a condition on anything but the keys becomes a filter of the aggregates: a row that
// fails it still extends its session, but is not aggregated.
func (g *grouping) placeConditions(q *relation.Query, w *eventtime.Window, keys []*expr.Expr) {
	if q.Where == nil || w.Gap == 0 && !q.Where.Has(expr.ReadsHop) {
		return
	}

	conditions := expr.OperandsOfAnd(q.Where)
	q.Where = nil
	for _, e := range conditions {
		switch ofGroup := readsOnly(e, keys); {
		case ofGroup && e.Has(expr.ReadsHop):
			q.Having = g.And(q.Having, e)
		case ofGroup || w.Gap == 0:
			q.Where = g.And(q.Where, e)
		default:
			g.filter = g.And(g.filter, g.WithoutHop(e))
		}
	}

	// A session in which no row has passed the filter must not have a result.
	if g.filter != nil {
		rows := g.Place(g.filter.Pos, expr.New(expr.AggregateCall, "count", types.Of(types.BigInt), expr.IntLiteral(1)))
		hasRows := g.Apply(rows.Pos, ">", rows, expr.IntLiteral(0))
		if q.Having != nil {
			hasRows = g.And(hasRows, q.Having)
		}
		q.Having = hasRows
	}
}

// readsOnly reports whether the given values determine e.
func readsOnly(e *expr.Expr, values []*expr.Expr) bool {
	if e.Constant() || slices.ContainsFunc(values, func(v *expr.Expr) bool { return expr.SameText(e, v) }) {
		return true
	}
	// Any other field, the key or metadata of the record, the clock and RAND() can differ from row
	// to row.
	if e.Op == expr.Field || e.Op == expr.Part || expr.IsClock(e) || expr.IsSupplied(e) {
		return false
	}
	return !slices.ContainsFunc(e.Args, func(arg *expr.Expr) bool { return !readsOnly(arg, values) })
}

// renewProcTime handles PROCTIME() in a query that groups changing rows. Each input row has a
// stored time for it (Scope.Stamp), which a group does not have. Outside an aggregate, PROCTIME()
// therefore becomes the time of the group's own change, unless it is a key of GROUP BY.
func (g *grouping) renewProcTime(in *clause.Input) {
	if !in.Updating || in.Names == nil || in.Names.Stamp == nil {
		return
	}
	if stamp := in.Names.Stamp.Text; g.reads[stamp] == nil {
		g.reads[stamp] = expr.ProcTime()
	}
}

// refuseProcTimeInHaving refuses PROCTIME() in the HAVING of groups that change. When a group
// changes, the condition must give the same result for its old row as it did before, and PROCTIME()
// would not.
func refuseProcTimeInHaving(b *clause.Builder, r *relation.Relation) {
	if having := r.Query.Having; r.Updating && relation.ReadsProcTime(having) {
		b.Unsupported(having.Pos, "PROCTIME() outside an aggregate in HAVING",
			"write MAX(PROCTIME()), or select PROCTIME() in a view and filter that view with WHERE")
	}
}

// requireWindowGroup refuses a query that does not group by a window that needs it. Counting the
// error in MissingBounds allows a second check, which copies each record into its windows instead.
func requireWindowGroup(b *clause.Builder, r *relation.Relation, w *eventtime.Window) {
	if g := r.Query.Group; w != nil && w.NeedsGroup() && (g == nil || g.Window != w) {
		b.MissingBounds++
		b.RefuseUngrouped(r.Pos, w)
	}
}

// requirePartition refuses a key that differs from PARTITION BY of a SESSION in FROM.
func requirePartition(b *clause.Builder, key *expr.Expr, w *eventtime.Window) {
	if !key.Has(expr.HasError) && !slices.EqualFunc(key.Args, expr.KeyParts(w.Partition), expr.SameText) {
		b.Errorf(key.Pos, "SESSION(TABLE t PARTITION BY ...) and GROUP BY need the same columns, besides the bounds")
	}
}

// addWindowTime adds window_time to the entry of GROUP BY that has window_end. When the clocks go
// back, two windows have the same local bounds, and only window_time keeps them apart. w may be
// nil.
func addWindowTime(w *eventtime.Window, entries [][]*expr.Expr) {
	for i, entry := range entries {
		if w != nil && slices.ContainsFunc(entry, func(key *expr.Expr) bool { return expr.SameText(key, w.End) }) {
			entries[i] = append(entry, w.Time)
		}
	}
}

// noteKeySources records for each part of the key from which expression of the input it comes. It
// skips the parts that some grouping set lacks, as in ROLLUP, because those can be null instead.
func noteKeySources(parts []relation.Column, in *clause.Input, g *relation.Group) {
	columns := in.TimedColumns()
	for i, value := range g.Key.Args {
		if g.Sets == nil || g.Sets.Lacking(value) == nil {
			parts[i].Source = &relation.KeySource{Input: in.Relation, Columns: columns, Value: value}
		}
	}
}
