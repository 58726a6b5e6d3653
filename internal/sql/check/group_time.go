package check

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/sql/types"
)

// closingKey is a key of GROUP BY with a bounded distance from the event time, such as window_end
// from a view. Its rows move to the last time at which their group can get a row, and a window of
// one millisecond closes the group there.
type closingKey struct {
	value  *Expr
	timing timing
	inputs []Column
}

// timedColumns returns the columns from which an expression over in gets its timing.
func (in *input) timedColumns() []Column {
	if in.names == nil {
		return in.Columns
	}
	return slices.Concat(in.names.columns, in.times)
}

// findClosingKey returns the key that closes a group soonest, or nil if none can.
func findClosingKey(in *input, keys []*Expr, sets groupingSets) *closingKey {
	inputs := in.timedColumns()

	var found []closingKey
	for _, key := range keyParts(sets.inAll(keys)) {
		if t := timingOf(key, inputs); t.known && !t.nullable && !key.has(readsHop) {
			found = append(found, closingKey{key, t, inputs})
		}
	}
	if in.Updating || found == nil {
		return nil
	}

	// The end of a cumulative window has a window, and is due before its start is.
	hasWindow := func(k closingKey) bool { return k.timing.window != nil }
	if slices.ContainsFunc(found, hasWindow) {
		found = slices.DeleteFunc(found, func(k closingKey) bool { return !hasWindow(k) })
	}
	return new(slices.MinFunc(found, func(a, b closingKey) int {
		return cmp.Compare(a.timing.longestWait(), b.timing.longestWait())
	}))
}

// inAll returns the keys that every grouping set has. g may be nil.
func (g groupingSets) inAll(keys []*Expr) []*Expr {
	return slices.DeleteFunc(slices.Clone(keys), func(key *Expr) bool { return g != nil && g.lacking(key) != nil })
}

// clockChange is how far the instant of a local bound is uncertain.
func (t timing) clockChange() int64 {
	if t.local == nil {
		return 0
	}
	return t.local.offsets.width()
}

// longestWait bounds the time from a record to the last one with the same value of the column.
func (t timing) longestWait() int64 { return t.lag.width() + t.clockChange() }

// overTable reports whether the key is a bound of a window over changing rows.
func (k *closingKey) overTable() bool { return k.timing.window != nil && k.timing.window.overTable }

// close makes g emit each group once.
func (k *closingKey) close(g *Group) {
	g.Window = &Window{Size: 1, Every: 1}
	if wait := k.timing.longestWait(); wait > 0 {
		g.Retime = &Retime{From: later(k.timing.end(k.value), -1), Later: wait}
		g.Retime.From.Pos = g.Pos
	}
}

// describe gives the parts of the key their timings in the results. values computes the parts.
func (k *closingKey) describe(parts []Column, values []*Expr, sets groupingSets) {
	for i, value := range values {
		t := timingOf(value, k.inputs)
		if sameText(value, k.value) || t.sharesWindow(k.timing) {
			lag := k.timing.fromEnd + k.timing.lag.Upper - t.fromEnd
			t.lag = Span{lag, lag + k.timing.clockChange()}
		} else {
			t = t.heldFor(k.timing.longestWait())
		}

		if sets != nil && sets.lacking(value) != nil {
			t.nullable, t.absent = true, absence{}
		}
		parts[i].timing = t
		parts[i].repeats = k.overTable() && readsRepeatedBound(value, k.inputs)
	}
}

// enterWindow prepares the rows of q for the window of group. A row without a time is in no window.
func (g *grouping) enterWindow(q *Query, in *input, keys []*Expr, group *Group) {
	w := group.Window
	group.Retime = retimeTo(w.by, w.timing)

	if in.names.bound == nil { // a window in GROUP BY follows WHERE
		g.placeConditions(q, w, append(group.sets.inAll(keys), w.time))
	}
	if w.timing.nullable {
		q.Where = g.and(q.Where, g.isNotNull(w.by))
	}
}

// placeConditions divides a WHERE that follows a window in FROM. A condition on the bounds selects
// whole groups. A row that fails another condition still extends its session, and is not aggregated.
func (g *grouping) placeConditions(q *Query, w *Window, keys []*Expr) {
	if q.Where == nil || w.Gap == 0 && !q.Where.has(readsHop) {
		return
	}

	conditions := operandsOfAnd(q.Where)
	q.Where = nil
	for _, e := range conditions {
		switch ofGroup := readsOnly(e, keys); {
		case ofGroup && e.has(readsHop):
			q.Having = g.and(q.Having, e)
		case ofGroup || w.Gap == 0:
			q.Where = g.and(q.Where, e)
		default:
			g.filter = g.and(g.filter, g.withoutHop(e))
		}
	}

	if g.filter != nil {
		rows := g.place(g.filter.Pos, newExpr(aggregateCall, "count", types.Of(types.BigInt), intLiteral(1)))
		hasRows := g.apply(rows.Pos, ">", rows, intLiteral(0))
		if q.Having != nil {
			hasRows = g.and(hasRows, q.Having)
		}
		q.Having = hasRows
	}
}

// readsOnly reports whether the given values determine e.
func readsOnly(e *Expr, values []*Expr) bool {
	if e.Constant() || slices.ContainsFunc(values, func(v *Expr) bool { return sameText(e, v) }) {
		return true
	}
	if e.Op == Field || e.Op == Part || isClock(e) || isSupplied(e) {
		return false
	}
	return !slices.ContainsFunc(e.Args, func(arg *Expr) bool { return !readsOnly(arg, values) })
}
