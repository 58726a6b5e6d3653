package lower

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// This file writes the operators for ROW_NUMBER, RANK and LIMIT. The first row of each key becomes
// the verb deduplicate, and other rankings become top. The steps that give a table the key of its
// sink are ranks too, and become last_row, top or aggregate.
//
// relation.RankKind tells these apart. Top keeps the best rows, and First passes the first row of a
// stream. Regroup gives the rows of a top-N another key, and Rekey gives a table the key of a sink.
// Rank.LatestWins marks a rank whose key is that of a sink, which gets the latest of the rows that
// share the key.

// rank writes a top-N or a deduplication.
func (l *lowering) rank(r *relation.Relation) stream {
	k := r.Rank
	// Queries that filter one ROW_NUMBER with different limits, such as rn <= 3 and rn <= 10, get a
	// Rank each. Those share their input, so its operators are written only once.
	s, done := l.built[k.Input]
	if !done {
		s = l.steps(k.Input)
		l.dropTombstones(&s, r)
		l.candidates(&s, r)
		l.built[k.Input] = s
	}
	role := rankRole(k)
	l.retime(&s, r, role, k.Retime)
	o := l.stateful(&s, r, role, describe(r.Facts)+"; "+l.rankBound(r))
	o.setExpr("key", k.Key)
	switch k.Kind {
	case relation.Top:
		l.topOptions(r, o)
	case relation.First:
		within := k.TTL
		if !connector.Expires(within) {
			within = "forever"
		}
		o.sub("deduplicate").set("within", within)
	case relation.Regroup:
		// The aggregate gives one whole row packed into a string, which the map unpacks again.
		aggregates(o, k.Aggregates)
		l.expiry.write(o, r)
		l.operator(&s, r, "row", r.Pos, describe(r.Facts)).set("map", expression(k.Unpacked()))
	case relation.Rekey:
		o.set("last_row", latestOption(k))
	}
	l.finalAt(o, r) // sets final_at if the rows become final when a window ends
	l.warnOfMixedWindows(r)
	l.warnOfArrival(arrivalUseOf(r))
	if l.timed[r] {
		l.rankOrder(o, r)
		// This breaks ties within a millisecond. It must follow rankOrder, because it does nothing
		// for an operator that has the option order.
		firstByAllDigits(o, k)
	}
	return s
}

// rankRole returns the end of the operator's name.
func rankRole(k *relation.Rank) string {
	switch {
	case k.Kind == relation.First:
		return "first"
	case k.Kind == relation.Top && !k.OnArrival:
		return "top"
	}
	return "last"
}

// candidates writes the operator that computes the rows that r ranks. That is usually a map. If the
// rows can change and a column reads the wall clock, it is a map_once, which stores its results.
// Otherwise the retraction of a row would have another time than the row itself.
func (l *lowering) candidates(s *stream, r *relation.Relation) {
	in := r.Rank.Input
	columns := slices.Concat(r.Rank.Fields, in.Hidden)
	if !in.Updating || !slices.ContainsFunc(columns, relation.Column.ReadsClock) {
		l.operator(s, r, "candidates", r.Pos, describe(in.Facts)).setMap(columns)
		return
	}

	o := l.stateful(s, r, "candidates", describe(in.Facts)+"; state is bounded by the rows of the input")
	for _, c := range columns {
		o.sub("map_once").setExpr(c.Field, c.Value)
	}
}

// latestOption returns the value of the option last_row or top.latest. "unique" declares that no
// two input rows have the same key.
func latestOption(k *relation.Rank) string {
	if k.UniqueKey {
		return "unique"
	}
	return "true"
}

// rankOrder sets the option order of a ranking with event time, which tells whether it waits for
// the watermark.
//
// A ranking of a stream would wait if it has a TTL or becomes final with a window. Unless the
// script asks for the order of time, it takes its records on arrival instead, like a ranking that
// is ordered by PROCTIME().
//
// The exception is a ranking that a join or a window reads by event time (expiry.versions).
// If that is a deduplication with a TTL, it sorts only for such readers, with on_demand.
func (l *lowering) rankOrder(o section, r *relation.Relation) {
	k, inTimeOrder := r.Rank, l.Script.Session.InTimeOrder
	waitsByDefault := l.expiry.ttl[r] != "" || l.expiry.windows.Closes(r)
	atOnce := waitsByDefault && !k.Input.Updating && !inTimeOrder

	switch {
	// The ranking goes by PROCTIME(), or no reader needs its changes in the order of event time.
	case k.OnArrival && !inTimeOrder, atOnce && !slices.Contains(l.expiry.versions, r):
		o.set("order", "arrival")
	case atOnce && k.Deduplicates && l.expiry.ttl[r] != "":
		o.set("order", "on_demand")
	// The operator keeps its default order, so EXPLAIN mentions the delay.
	case k.Window == nil && (k.Kind == relation.First || inTimeOrder):
		o.key.HeadComment += "; results wait for the watermark"
	}
}

// top gives the operator o the verb top, which keeps the first n rows of each key in the order of
// terms.
func top(o section, n int, terms []relation.Term) {
	o.sub("top").set("n", strconv.Itoa(n))
	o.sub("top").setList("by", sortList(terms)...)
}

// sortList returns terms as the entries of a list such as top.by. Without terms it sorts by a
// constant, so that all rows tie.
func sortList(terms []relation.Term) (by []string) {
	for _, t := range terms {
		direction := " asc"
		if t.Descending {
			direction = " desc"
		}
		by = append(by, expression(t.Value.FullText())+direction)
	}
	if by == nil {
		by = []string{expression("1")}
	}
	return by
}

// topOptions completes the operator o for relation.Top.
func (l *lowering) topOptions(r *relation.Relation, o section) {
	k := r.Rank
	top(o, k.Limit, k.By)
	if k.Ties != "" {
		o.sub("top").set("ties", k.Ties)
		o.sub("top").set("place_as", expr.PlaceField)
	}
	if k.LatestWins || k.OnArrival {
		o.sub("top").set("latest", latestOption(k))
	}
	o.sub("top").set("output", "rows")

	switch {
	// The step only gives rows the key of a sink, and needs none of these options.
	case k.LatestWins:
	case k.Until != nil:
		o.sub("top").set("until", expression(k.Until.FullText()))
	case k.Window != nil:
		window(o.sub("window"), k.Window)
	// A reader can observe the position of a row, so that is in its key; see rank_positions.go.
	case k.Several() && l.showsPositions(r):
		o.sub("top").set("row_key", "position")
	}
	if k.Window != nil {
		l.inEventTime(r)
		return
	}
	l.expiry.writeAggregate(o, r)
}

// rankBound describes what limits the state. If nothing does, a job gets a warning.
func (l *lowering) rankBound(r *relation.Relation) string {
	switch k := r.Rank; {
	case k.Window != nil, l.expiry.windows.Closes(r):
		return endsWithWindow
	case k.LatestWins, l.expiry.boundedByInput(r):
		return "state is bounded by the rows of the input"
	case l.expiry.ttl[r] != "", k.Deduplicates && connector.Expires(k.TTL):
		return "state expires after " + k.TTL
	// No warning is due if the script accepts the growth, if the query has no PARTITION BY, or in a
	// local run.
	case k.TTL == connector.Forever, len(k.Key.Args) == 0, l.Local != nil:
	case k.Deduplicates:
		l.report.Warnf(r.Pos, "the deduplication keeps every key forever; %s", l.expiry.fixFor(r))
	default:
		l.report.Warnf(r.Pos, "the top-N keeps every partition forever; %s", l.expiry.fixFor(r))
	}
	return "state is kept forever"
}
