package check

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// A window over rows that change first becomes a stream: the rows that the table has in each window
// when that closes. The rest of the query reads them as it reads the results of any closed window.

// TableWindows completes WindowRows for an input whose rows change.
type TableWindows struct {
	// Time reads the time of a row from the carried fields.
	Time *Expr
	// Wait is how many milliseconds after its end a window still takes changes.
	Wait int64
}

// rowTime returns the timing of e, an expression over changing rows. It reports an error unless that
// is known.
func rowTime(b *builder, e *Expr, in *input) timing {
	t := timingOf(e, rowTimes{}.of(in.Relation))
	if e.has(hasError) {
		return timing{}
	}
	if !t.known {
		b.Errorf(e.Pos, "this is not the event time of these changing rows; use a column with a WATERMARK before any "+
			"GROUP BY or regular join, or GROUP BY a period such as FLOOR(time TO HOUR), whose results follow each change")
	}
	return t.byValue()
}

// rowTimes finds the columns of changing rows that have a bounded distance from the event time at
// which their row is new.
type rowTimes map[*Relation][]Column

func (known rowTimes) of(r *Relation) []Column {
	columns, done := known[r]
	switch {
	case done, !r.Timed:
	case !r.Updating:
		columns = r.Columns
	case r.Table != nil:
		columns = []Column{{read: r.Table.Time, timing: exactly(0)}}
	case r.Unnest != nil:
		columns = known.ofSide(r.Unnest.Parent)
	case r.Join != nil && r.Join.Kind != Regular && r.Join.Kind != Tables:
		columns = known.ofSide(r.Join.Left)
	default:
		for i, c := range r.Columns {
			columns = append(columns, Column{read: c.read, timing: known.ofColumn(r, i)})
		}
	}

	known[r] = columns
	return columns
}

func (known rowTimes) ofSide(s *Side) (columns []Column) {
	for _, c := range s.columns {
		if carried, used := s.carried[c.carriedAs]; used {
			columns = append(columns, Column{read: c.read, timing: timingOf(carried.Value, known.of(s.Input))})
		}
	}
	return columns
}

func (known rowTimes) ofColumn(r *Relation, i int) (t timing) {
	in := func(input *Relation) timing { return timingOf(input.Columns[i].read, known.of(input)) }

	switch {
	case r.Query != nil && r.Query.Once && isProcTime(r.Columns[i].Value, nil):
		t = exactly(0)
	case r.Query != nil && r.Query.Group == nil:
		t = timingOf(r.Columns[i].Value, known.of(r.Query.Input))
	case r.Rank != nil:
		t = in(r.Rank.Input)
	case r.Union != nil:
		t = in(r.Union[0])
		for _, branch := range r.Union[1:] {
			t = t.either(in(branch))
		}
	}
	return t
}

// watermarkDelay returns how far the records of r can be ahead of the watermark that they cause.
func watermarkDelay(r *Relation) (delay int64) {
	seen := map[*Relation]bool{}
	for next := []*Relation{r}; len(next) > 0; next = next[1:] {
		switch r := next[0]; {
		case seen[r], !r.Timed, followsWatermark(r):
		case r.Table != nil:
			delay = max(delay, r.Table.Disorder)
		default:
			seen[r] = true
			next = append(next, r.Inputs()...)
		}
	}
	return delay
}

// followsWatermark reports whether r emits a row only once the watermark has reached it.
func followsWatermark(r *Relation) bool {
	switch {
	case r.Query != nil:
		return r.Query.Group != nil && r.Query.Group.Window != nil
	case r.Rank != nil:
		return r.Rank.Window != nil
	case r.Over != nil:
		return !r.Over.OnArrival
	case r.Join != nil:
		return r.Join.Kind == AsOf
	}
	return r.Recognize != nil || r.WindowRows != nil
}

// tableWait returns TableWindows.Wait. A window is open until the watermark reaches its end, and so
// it takes the changes whose own times are up to the watermark's delay after that end.
func tableWait(b *builder, w *Window, table *Relation) int64 {
	wait := watermarkDelay(table)
	if chosen := b.session.WindowWait; chosen != nil {
		wait = chosen.Milliseconds()
	}
	return wait + max(w.timing.lag.Upper, 0)
}

// groupTable applies a window in GROUP BY to the changing rows of in, and reports whether that is
// valid. WHERE precedes such a window, and the other keys are the partition of a session.
func groupTable(b *builder, q fromContext, in *input, s *syntax.Select) bool {
	w, table := in.window, *in
	if w.Gap > 0 && s.GroupingSets != nil { // each set would have other sessions
		b.Unsupported(s.Pos, "SESSION beside grouping sets over rows that change", "write a query for each set")
		return false
	}

	in.names.updating = true
	if w.Gap > 0 {
		w.call.Partition = otherKeys(s, in.names)
	}

	rows := windowRows(b, q, w, &table, in.where)
	if rows == nil {
		return false
	}

	named := len(table.names.columns)
	*in = *rows
	in.names, in.times = scopeOf(rows.names.columns[:named]), rows.names.columns[named:]
	in.names.bound = func(call *syntax.Window, bound string) *Expr {
		if e := boundOf(b, &table, call, bound); e.has(hasError) {
			return e
		}
		return in.closed.bound(bound)
	}
	return true
}

// otherKeys returns the entries of GROUP BY besides the window, with positions and aliases replaced
// by their items of the SELECT list.
func otherKeys(s *syntax.Select, names *scope) (keys []*syntax.Expr) {
	for _, e := range s.GroupBy {
		if call, _ := windowCall(e); call == nil {
			keys = append(keys, selectedAs(e, s, names))
		}
	}
	return keys
}

func selectedAs(e *syntax.Expr, s *syntax.Select, names *scope) *syntax.Expr {
	isAlias := e.Kind == syntax.Column && e.Table.Text == "" && matches(e.Name, names.names) == nil
	isPosition := e.Kind == syntax.Literal && e.Type.IsInteger()

	for i, item := range s.Items {
		if isAlias && matches(e.Name, []string{item.Alias.Text}) != nil || isPosition && e.Text == strconv.Itoa(i+1) {
			return item.Expr
		}
	}
	return e
}

// addWindowTime adds window_time to the entry of GROUP BY that has window_end. That keeps the two
// windows of a repeated hour apart. w may be nil.
func addWindowTime(w *Window, entries [][]*Expr) {
	for i, entry := range entries {
		if w != nil && slices.ContainsFunc(entry, func(key *Expr) bool { return sameText(key, w.end) }) {
			entries[i] = append(entry, w.time)
		}
	}
}
