package check

import (
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// Window has the milliseconds of TUMBLE, HOP or CUMULATE, or the Gap of SESSION.
type Window struct {
	Size, Every, Offset, Gap int64
	// Zone is set if the windows are days of its calendar.
	Zone string

	// kind is TUMBLE, HOP, CUMULATE or SESSION, and of is the time, as a local time with a Zone.
	kind string
	of   *Expr
	// by is the time as it is written, and timing is its distance from the event time.
	by     *Expr
	timing timing
	call   *syntax.Window
	// clocks is set if the bounds are local times; see window_zone.go.
	clocks *zoneClocks
	// start, end and time stand for the columns window_start, window_end and window_time.
	start, end, time *Expr
	// partition has PARTITION BY of a SESSION in FROM.
	partition []*Expr
	// overTable is true for a window over changing rows. A group by its bounds is always a stream.
	overTable bool
}

// windowOf checks the time and the intervals of a window. It returns nil after an error.
func windowOf(b *builder, call *syntax.Window, in *input) *Window {
	by := b.bind(in.names, call.Time)
	w := &Window{kind: call.Kind, call: call, of: by, by: by, timing: exactly(0)}
	switch {
	case in.Updating:
		w.timing = rowTime(b, by, in)
	case !isProcTime(by, in.names.columns):
		w.timing = b.boundedTime(by, slices.Concat(in.names.columns, in.times)).byValue()
	case !useKafkaTime(b, by.Pos, in):
		return nil
	}
	if !w.timing.known {
		return nil
	}

	var millis []int64
	for _, interval := range call.Intervals {
		n, ok := millisOf(b.bind(newScope("", nil), interval))
		if !ok || n > maxShift {
			b.Errorf(interval.Pos, "expected a literal such as INTERVAL '10' MINUTE, with a unit from MILLISECOND to WEEK")
			return nil
		}
		millis = append(millis, n)
	}
	if w.Cumulates() {
		return cumulate(w, b.binder, call.Pos, millis)
	}
	if !w.measure(millis) {
		b.Errorf(call.Pos, "expected TUMBLE(t, time, size [, offset]), HOP(t, time, slide, size [, offset]) "+
			"or SESSION(t, time, gap), with 0 < slide <= size <= %d * slide", function.MaxHops)
		return nil
	}
	if !align(w, b.binder, call.Pos) {
		return nil
	}
	for _, e := range call.Partition {
		w.partition = append(w.partition, b.bind(in.names, e))
	}
	start := b.apply(call.Pos, "WINDOW_START", w.of, intLiteral(w.Every), intLiteral(w.Offset))
	if w.needsGroup() {
		start.traits |= readsHop
	}
	w.startAt(start)
	return w
}

// measure takes the intervals of the call, and reports whether they are valid.
func (w *Window) measure(millis []int64) bool {
	switch w.kind {
	case "SESSION":
		w.Gap = millis[0]
		return len(millis) == 1 && w.Gap > 0
	case "TUMBLE":
		millis = slices.Insert(millis, 0, millis[0])
	}
	if len(millis) == 2 {
		millis = append(millis, 0)
	}
	if len(millis) != 3 || millis[0] <= 0 || millis[1] < millis[0] || millis[1] > millis[0]*function.MaxHops {
		return false
	}
	w.Every, w.Size, w.Offset = millis[0], millis[1], millis[2]%millis[0]
	return true
}

// needsGroup reports whether a record does not determine a single window.
func (w *Window) needsGroup() bool { return w.Gap > 0 || w.Every != w.Size }

func (w *Window) startAt(start *Expr) {
	end := later(start, w.Size)
	if w.Gap > 0 { // no expression of the start may equal the end
		end = newExpr(Call, "SESSION_END", start.Type, start)
	}
	w.setBounds(start, end)
}

func later(t *Expr, millis int64) *Expr {
	return newExpr(Call, "+", t.Type, t, newExpr(Literal, strconv.FormatInt(millis, 10), types.Of(types.Millis)))
}

// windowColumns returns the bounds, for the records in the window or for its results once it has closed.
func windowColumns(w *Window, closed bool) []Column {
	columns := windowColumnsInUTC(w, closed)
	w.localTimings(&columns[0].timing, &columns[1].timing, &columns[2].timing)
	columns[0].repeats, columns[1].repeats = w.repeatedBounds()
	if !closed { // only a group moves its records to the time of the window
		for i := range columns {
			columns[i].timing.lag = columns[i].timing.lag.plus(w.timing.lag)
		}
	}
	return columns
}

func windowColumnsInUTC(w *Window, closed bool) []Column {
	columns := []Column{
		{Name: "window_start", read: w.start}, {Name: "window_end", read: w.end}, {Name: "window_time", read: w.time},
	}
	if w.Gap > 0 {
		columns[1].timing, columns[2].timing = exactly(0), exactly(1)
		ends := &Window{Size: 1, Every: 1} // a session may end at any time
		columns[1].timing.window, columns[2].timing.window, columns[2].timing.fromEnd = ends, ends, -1
		return columns
	}
	for i, fromEnd := range []int64{-w.Size, 0, -1} {
		t := exactly(-1 - fromEnd)
		t.window, t.fromEnd = w, fromEnd
		if !closed {
			t.lag.Lower -= w.Size - 1
		}
		columns[i].timing = t
	}
	if w.Cumulates() && w.needsGroup() { // the start does not determine the end
		columns[0].timing = timing{known: true, lag: Span{0, w.Size - 1}}
	}
	return columns
}

// windowed applies a window function in FROM. It returns nil after an error.
func windowed(b *builder, q fromContext, call *syntax.Window, in *input) *input {
	followRecordTime(b, q, call, in)
	w := windowOf(b, call, in)
	if w == nil {
		return nil
	}

	warnOfNullTimes(b, q, w, in)
	if in.Updating || w.Gap > 0 && q.joined {
		return windowRows(b, q, w, in, nil)
	}
	return windowedStream(b, q, w, in)
}

// windowedStream is windowed for a stream whose rows need not wait for their window.
func windowedStream(b *builder, q fromContext, w *Window, in *input) *input {
	call := w.call
	perRow := !w.onlyGroups() && (q.joined || !q.grouped || b.forms.expanded[call] && b.forms.take())
	switch {
	case w.onlyGroups() && q.joined:
		b.refuseUngrouped(call.Pos, w)
	case perRow && w.Cumulates() && w.needsGroup():
		return expand(b, q, in, eachStep(w, b.binder, call.Pos), windowColumns(w, false))
	case perRow && (w.needsGroup() || w.timing.nullable): // a null has no window
		starts := b.apply(call.Pos, "HOP_STARTS", w.of, intLiteral(w.Every), intLiteral(w.Offset), intLiteral(w.Size))
		w.startAt(newExpr(Field, ElementField, w.start.Type))
		return expand(b, q, in, &Unnest{Alias: "windows", collection: starts}, windowColumns(w, false))
	default:
		if w.timing.nullable && !w.needsGroup() { // the query may group by less than the window
			in.condition = b.isNotNull(w.by)
		}
		if w.Gap > 0 {
			plain := *in
			in.sessionRows = func() *input { return windowRows(b, q, w, &plain, nil) }
		}
		in.window, in.names = w, scopeOf(slices.Concat(in.names.columns, windowColumns(w, false)))
		return in
	}
	return nil
}

// windowCall returns the window of a call such as TUMBLE(time, size) or HOP_END(time, slide, size),
// with the part of the name after the underscore. It returns nil for other expressions.
func windowCall(e *syntax.Expr) (call *syntax.Window, bound string) {
	kind, bound, _ := strings.Cut(e.Text, "_")
	if e.Kind != syntax.Call || len(e.Args) < 2 || !slices.Contains([]string{"TUMBLE", "HOP", "SESSION"}, kind) ||
		!slices.Contains([]string{"", "START", "END", "ROWTIME", "PROCTIME"}, bound) {
		return nil, ""
	}
	return &syntax.Window{Pos: e.Pos, Kind: kind, Time: e.Args[0], Intervals: e.Args[1:]}, bound
}

// groupWindow checks a window in GROUP BY, if there is one, and reports whether it is valid.
func groupWindow(b *builder, q fromContext, in *input, s *syntax.Select) bool {
	for _, e := range s.GroupBy {
		call, bound := windowCall(e)
		if call == nil || bound != "" {
			continue
		}
		if in.window != nil || in.closed != nil {
			b.Errorf(e.Pos, "the query has a window already; put one of them into a subquery")
			return false
		}
		followRecordTime(b, q, call, in)
		if in.window = windowOf(b, call, in); in.window == nil {
			return false
		}
		warnOfNullTimes(b, fromContext{where: in.where}, in.window, in)
		in.names.bound = func(call *syntax.Window, bound string) *Expr { return boundOf(b, in, call, bound) }
	}
	return in.window == nil || !in.Updating || groupTable(b, q, in, s)
}

// boundOf checks a call such as TUMBLE_START.
func boundOf(b *builder, in *input, call *syntax.Window, bound string) *Expr {
	switch w := windowOf(b, call, in); {
	case w == nil:
		return invalid()
	case w.kind != in.window.kind || w.Gap != in.window.Gap || w.end.Text != in.window.end.Text:
		return b.fail(call.Pos, "this is not the window of GROUP BY; repeat its arguments")
	default:
		return w.bound(bound)
	}
}

// bound returns the bound with a name that windowCall has returned.
func (w *Window) bound(name string) *Expr {
	return map[string]*Expr{"START": w.start, "END": w.end, "ROWTIME": w.time, "PROCTIME": procTime()}[name]
}

// withoutHop refuses an expression that needs the hopping windows or the session of a single record.
// e may be nil. The second check of the statement copies the records of a hopping window instead.
func (b *builder) withoutHop(e *Expr) *Expr {
	if e == nil || !e.has(readsHop) {
		return e
	}

	b.missingBounds++
	return b.refuse(e.Pos, "a bound of this window beside the columns of a single row",
		"read the bounds after GROUP BY window_start, window_end")
}

// requireWindowGroup refuses a query that does not group by a window that needs it.
func requireWindowGroup(b *builder, r *Relation, w *Window) {
	if g := r.Query.Group; w != nil && w.needsGroup() && (g == nil || g.Window != w) {
		b.missingBounds++
		b.refuseUngrouped(r.Pos, w)
	}
}

func (b *builder) refuseUngrouped(at syntax.Pos, w *Window) {
	kind := w.kind
	if w.hasElapsedSteps() {
		kind += " over the days of " + w.Zone
	}
	b.Unsupported(at, kind+" without a group for each window", "apply GROUP BY window_start, window_end first")
}

// requirePartition refuses a key that differs from PARTITION BY of a SESSION in FROM.
func requirePartition(b *builder, key *Expr, w *Window) {
	if !key.has(hasError) && !slices.EqualFunc(key.Args, keyParts(w.partition), sameText) {
		b.Errorf(key.Pos, "SESSION(TABLE t PARTITION BY ...) and GROUP BY need the same columns, besides the bounds")
	}
}

func sameText(a, b *Expr) bool { return a.Text == b.Text }

// keyParts returns the different values that are not constant, sorted by their texts.
func keyParts(values []*Expr) []*Expr {
	sorted := slices.SortedFunc(slices.Values(values), func(a, b *Expr) int { return strings.Compare(a.Text, b.Text) })
	return slices.DeleteFunc(slices.CompactFunc(sorted, sameText), (*Expr).Constant)
}
