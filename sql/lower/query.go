package lower

import (
	"fmt"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// This file has the dispatch on the kind of a relation, and writes the clauses of a plain query:
// WHERE, GROUP BY, HAVING and the SELECT list.

// isRow is the condition that drops tombstones.
const isRow = "NOT METADATA('" + expr.Tombstone + "')::BOOLEAN"

// relation writes the operators of r and of its inputs, and returns the stream of its rows. A
// second reader of r gets the same stream.
func (l *lowering) relation(r *relation.Relation) stream {
	out, done := l.built[r]
	switch {
	case done:
	case r.Table != nil:
		out = l.source(r)
	case r.Call != nil:
		out = l.tableCall(r)
	case r.Recognize != nil:
		out = l.recognize(r)
	case r.WindowRows != nil:
		out = l.windowRows(r)
	// The query gives changing rows their PROCTIME(), which is computed once for a row and stored.
	case r.Query != nil && r.Query.Once:
		out = l.stamped(r)
	case r.Query != nil:
		out = l.steps(r)
		l.project(&out, r)
	case r.Join != nil:
		out = l.join(r)
	case r.Over != nil:
		out = l.over(r)
	case r.Rank != nil:
		out = l.rank(r)
	case r.Unnest != nil:
		out = l.unnest(r)
	case r.Union != nil && r.Updating:
		out = l.merge(r)
	// A union of streams needs no operator, because its reader can have several inputs.
	case r.Union != nil:
		for _, branch := range r.Union {
			s := l.relation(branch)
			out.names, out.tombstones = append(out.names, s.names...), out.tombstones || s.tombstones
		}
	default:
		out = l.singleRow(r)
	}
	l.built[r] = out
	return out
}

// steps writes WHERE, GROUP BY and HAVING. If a local run has found that an aggregate without
// GROUP BY gets no row (Local.Empty), a constant row replaces the input, WHERE and the aggregate.
func (l *lowering) steps(r *relation.Relation) (s stream) {
	q := r.Query
	if l.Local != nil && l.Local.Empty[q.Group] {
		s = l.emptyGroup(r)
	} else {
		s = l.relation(q.Input)
		if q.Where != nil {
			l.operator(&s, r, "where", q.Where.Pos, describe(q.Input.Facts)).setExpr("filter", q.Where)
		}
		if q.DropsNulls { // the filter enforces a sink's NOT NULL, and the job counts what it drops
			l.NullFilters = append(l.NullFilters, s.names...)
		}
		if q.Group != nil {
			l.group(&s, r)
		}
	}
	if q.Having != nil {
		l.operator(&s, r, "having", q.Having.Pos, describe(r.Facts)).setExpr("filter", q.Having)
	}
	return s
}

// project writes the SELECT list of the query r, and returns its operator. That is normally a map.
// If the rows can be updated and the list reads the wall clock, the results are computed once and
// stored, because a retraction would otherwise get another time than its row; see temporal.go.
func (l *lowering) project(s *stream, r *relation.Relation) section {
	if l.stampsGroups(r) {
		return l.projectOnce(s, r, "group-stamp")
	}
	if l.storesClock(r) {
		return l.projectOnce(s, r, "clock")
	}

	o := l.operator(s, r, "select", r.Pos, describe(r.Facts))
	for _, c := range l.demand.columns(r) {
		o.sub("map").setExpr(c.Field, c.Value, l.guards.OfColumn(r, c)...)
	}
	return o
}

// dropTombstones adds a filter if s may have tombstones, which are no rows in a stream.
func (l *lowering) dropTombstones(s *stream, r *relation.Relation) {
	if s.tombstones {
		l.operator(s, r, "rows", r.Pos, "stream without tombstones").set("filter", expression(isRow))
		s.tombstones = false
	}
}

// aggregates gives the operator o the verb aggregate, with a field such as sum(sql("...")) for each
// element of list. A list or a percentile has its limit or its fraction as a second argument.
func aggregates(o section, list []relation.Aggregate) {
	fields := o.sub("aggregate")
	for _, a := range list {
		argument := ""
		if a.Argument != nil {
			argument = expression(a.Argument.FullText())
		}
		if a.Limit() > 0 {
			argument += fmt.Sprint(", ", a.Limit())
		}
		if a.Fraction != "" {
			argument += ", " + a.Fraction
		}
		fields.at(a.Pos).set(a.Field, a.Function+"("+argument+")")
	}
}

// group writes the GROUP BY of r as the verb aggregate. A group with a window goes by event time.
// One without gets the options for its TTL, for mini-batches, and for the order of its input.
//
// Without GROUP BY, SQL has a result even for an empty input, but the verb emits none. So a local
// run adds a probe: a sink that shows the caller whether the aggregate has a row; see Local.Empty.
func (l *lowering) group(s *stream, r *relation.Relation) {
	g, in := r.Query.Group, r.Query.Input
	// retime replaces the timestamp of a record, and the group replaces its key, before the arguments
	// of the aggregates are computed. Inputs saves the values that depend on either in fields first.
	if g.Inputs != nil {
		l.operator(s, r, "inputs", g.Pos, describe(in.Facts)).setMap(g.Inputs)
	}
	l.retime(s, r, "group", g.Retime)
	o := l.stateful(s, r, "group", describe(r.Facts)+"; "+l.bound(r))
	s.tombstones = false // the verb ignores the tombstones of a stream, and does not pass them on
	o.setExpr("key", g.Key)
	aggregates(o, g.Aggregates)
	if g.Window != nil {
		window(o.sub("window"), g.Window)
		l.inEventTime(r)
		return
	}

	l.warnOfArrival(arrivalUseOf(r))
	l.expiry.writeAggregate(o, r)
	l.finalAt(o, r)
	if l.batches(r) {
		o.set("emit", "on_checkpoint")
	}
	// With event time, the verb would by default hold the records of a stream until the watermark
	// passes them. SQL emits each change at once, unless the script asks for the order of time.
	if l.timed[in] && !in.Updating && !l.Script.Session.InTimeOrder {
		o.set("order", "arrival")
	}
	if l.timed[in] && l.Script.Session.InTimeOrder {
		o.key.HeadComment += "; changes wait for the watermark"
	}
	if g.Global && l.Local != nil {
		probe := l.add(l.sinks, l.sinks, o.key.Value, g.Pos, "tells whether the aggregate has a row")
		probe.setFrom(l.totals(*s, r).names)
		probe.set("topic", o.key.Value)
		l.Probes = append(l.Probes, Probe{o.key.Value, g})
	}
}

// bound describes what limits the state of a group, and warns if nothing does.
func (l *lowering) bound(r *relation.Relation) string {
	switch g := r.Query.Group; {
	// Closes is true for a group that has no window itself, but has the bound of an earlier window in
	// its key. It frees the state of a key when that window is over; see finalAt.
	case g.Window != nil, l.expiry.windows.Closes(r):
		return endsWithWindow
	case l.expiry.boundedByInput(r):
		return "state is bounded by the rows of the input"
	case l.expiry.ttl[r] != "":
		return "state expires after " + l.expiry.ttl[r]
	// There is no warning if the script sets the TTL to forever, if the group has only one key, or in
	// a local run.
	case g.TTL == connector.Forever, len(r.Key) == 0, l.Local != nil:
	default:
		l.report.Warnf(g.Pos, "the query keeps every key forever; %s", l.expiry.fixFor(r))
	}
	return "state is kept forever"
}

// window fills s, the section window of an operator. A session has only a gap, and a tumbling
// window needs neither step nor every.
func window(s section, w *eventtime.Window) {
	if w.Gap > 0 {
		s.set("gap", duration(w.Gap))
		return
	}
	s.set("size", duration(w.Size))
	if w.Cumulates() {
		s.set("step", duration(w.Every))
	} else if w.Every != w.Size {
		s.set("every", duration(w.Every))
	}
	if offset := w.VerbOffset(); offset != 0 {
		s.set("offset", duration(offset))
	}
	if w.Zone != "" {
		s.set("zone", w.Zone)
	}
}

// duration writes milliseconds in the largest unit that divides them.
func duration(millis int64) string {
	for _, unit := range []struct {
		name string
		size int64
	}{{"d", types.Day}, {"h", 3_600_000}, {"m", 60_000}, {"s", 1000}} {
		if millis != 0 && millis%unit.size == 0 {
			return fmt.Sprint(millis/unit.size, unit.name)
		}
	}
	return fmt.Sprint(millis, "ms")
}

// emptyGroup writes the row that an aggregate without GROUP BY has for an empty input. With
// grouping sets, as in ROLLUP, it writes one such row for each empty set (Group.Total).
func (l *lowering) emptyGroup(r *relation.Relation) stream {
	s, key := l.singleRow(r), r.Query.Group.Key
	if total := r.Query.Group.Total; total != nil {
		l.operator(&s, r, "sets", r.Pos, "a row for each empty grouping set").setExpr("flat_map", total.Rows)
		key = total.Key
	}
	o := l.operator(&s, r, "group", r.Pos, "the result for an empty input")
	o.setExpr("key", key)
	o.set("table", "true")
	for _, a := range r.Query.Group.Aggregates {
		o.sub("map").setExpr(a.Field, a.OfNothing)
	}
	return s
}
