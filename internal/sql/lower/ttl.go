package lower

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/sql/analysis"
	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/relation"
)

// expiry tells what the TTLs of a script do to the relations with changing rows.
type expiry struct {
	// ttl has the TTL of each group, top-N, last row and union whose keys expire.
	ttl map[*relation.Relation]string
	// final has, for each relation whose rows become final, the TTL that causes that. If no later step
	// needs its old rows, a step over a stream stores none, and so has none to make final.
	final map[*relation.Relation]string
	// retracted are the relations whose old rows a later step needs.
	retracted []*relation.Relation
	// versions are the relations that a join or a window reads by event time.
	versions []*relation.Relation
	// session is the TTL of the script.
	session string
	// windows has the steps that become final with a window. ifAsked has those for which a message
	// recommends weir.final_windows.
	windows, ifAsked *analysis.FinalWindows
	// beforeWindows are the inputs of the steps in windows.
	beforeWindows []*relation.Relation
}

func newExpiry(outputs []*relation.Output, session connector.Session) *expiry {
	e := &expiry{ttl: map[*relation.Relation]string{}, final: map[*relation.Relation]string{}, session: session.TTL}
	var all []*relation.Relation
	for _, out := range outputs {
		all = upstream(all, out.Relation)
		if isOfPipeline(out.Target) {
			e.retracted = upstream(e.retracted, out.Relation)
		}
	}

	for _, r := range all {
		e.addReader(r)
	}
	for _, r := range all {
		e.derive(r)
	}

	e.findFinalWindows(all, session.FinalWindows)
	for _, r := range all {
		if e.windows.Closes(r) {
			e.beforeWindows = append(e.beforeWindows, r.Inputs()...)
		}
	}
	return e
}

// addReader notes what r needs of the relations before it.
func (e *expiry) addReader(r *relation.Relation) {
	switch q := r.Query; {
	case q != nil && q.Having != nil:
		e.retracted = upstream(e.retracted, r)
	case q == nil, q.Once, q.Group != nil, q.Where != nil && !readsOnlyKey(q.Where), q.Where.CallsFunction():
		for _, in := range r.Inputs() {
			e.retracted = upstream(e.retracted, in)
		}
	}

	if r.Join != nil && r.Join.Kind == relation.AsOf {
		e.versions = upstream(e.versions, r.Join.Right.Input)
	}
	if r.WindowRows != nil && r.WindowRows.Table != nil {
		e.versions = upstream(e.versions, r.WindowRows.Rows.Input)
	}
}

// derive sets the entries of r, and returns that in final.
func (e *expiry) derive(r *relation.Relation) (final string) {
	if final, done := e.final[r]; done || !r.Updating {
		return final
	}
	for _, in := range r.Inputs() {
		final = cmp.Or(final, e.derive(in))
	}

	switch {
	case r.Query != nil && r.Query.Group != nil:
		// A single total that other rows are compared with must not start again.
		final = e.ofKeys(r, r.Query.Group.TTL, len(r.Key) > 0 || !e.storesRows(r))
	case r.Rank != nil && !r.Rank.LatestWins:
		final = e.ofKeys(r, r.Rank.TTL, len(r.Rank.Key.Args) > 0 || r.Rank.Deduplicates)
	case r.Join != nil:
		final = e.ofJoin(r, final)
	case slices.ContainsFunc(r.Union, isStream) && connector.Expires(e.session):
		e.ttl[r], final = e.session, e.session
	}
	e.final[r] = final
	return final
}

func isStream(r *relation.Relation) bool { return !r.Updating }

// storesRows reports whether a group or a rank keeps its results as a table, even with a TTL.
func (e *expiry) storesRows(r *relation.Relation) bool {
	return r.Inputs()[0].Updating || slices.Contains(e.retracted, r)
}

// grows reports whether a group or a rank gets rows that are never deleted.
func (e *expiry) grows(r *relation.Relation) bool {
	in := r.Inputs()[0]
	return !in.Updating || e.final[in] != ""
}

// ofKeys gives a group or a rank its TTL, and returns its entry in final.
func (e *expiry) ofKeys(r *relation.Relation, ttl string, applies bool) string {
	if !applies || !connector.Expires(ttl) || !e.grows(r) {
		return ""
	}

	e.ttl[r] = ttl
	if !e.storesRows(r) {
		return ""
	}
	return ttl
}

// ofJoin returns the entry of a join in final. inherited is that of its inputs.
func (e *expiry) ofJoin(r *relation.Relation, inherited string) string {
	if r.Join.Kind != relation.Regular {
		return e.final[r.Join.Left.Input]
	}

	for _, side := range []*relation.Side{r.Join.Left, r.Join.Right} {
		if isStream(side.Input) && expires(side) && slices.Contains(e.retracted, r) {
			return side.TTL
		}
	}
	return inherited
}

// ofSide returns the TTL of a side of a regular join. Final rows have that of their step by default.
func (e *expiry) ofSide(side *relation.Side) string { return cmp.Or(side.TTL, e.final[side.Input]) }

// silent reports whether the keys of r expire and no reader is told.
func (e *expiry) silent(r *relation.Relation) bool { return e.ttl[r] != "" && e.final[r] == "" }

// needsEventTime reports whether the TTL of r, or a reader that ends with a window, gives its sources
// event time. Any other TTL uses event time only if it is there anyway, because a running job cannot
// always gain it.
func (e *expiry) needsEventTime(r *relation.Relation) bool {
	return e.silent(r) || e.ttl[r] != "" && r.Rank != nil && r.Rank.Deduplicates || slices.Contains(e.beforeWindows, r)
}

// write gives the operator of a group or a rank its TTL.
func (e *expiry) write(o section, r *relation.Relation) {
	if e.ttl[r] == "" {
		return
	}

	o.set("ttl", e.ttl[r])
	if e.final[r] != "" {
		o.set("final", "true")
	}
}

// writeAggregate is write for the verb aggregate, whose results over a stream are no table yet.
func (e *expiry) writeAggregate(o section, r *relation.Relation) {
	e.write(o, r)
	if isStream(r.Inputs()[0]) && !e.silent(r) {
		o.set("table", "true")
	}
}

// hasReturningKeys reports whether r comes from a group or a rank whose keys can start again.
func (e *expiry) hasReturningKeys(r *relation.Relation) bool {
	startsAgain := func(r *relation.Relation) bool { return e.ttl[r] != "" && r.Union == nil }
	return e.final[r] != "" && slices.ContainsFunc(upstream(nil, r), startsAgain)
}

// warnOfReturningKeys warns if the final results of a job's join depend on the order of arrival.
func (l *lowering) warnOfReturningKeys(join *relation.Relation) {
	sorted := l.Script.Session.InTimeOrder && l.timed[join]
	if l.Local != nil || sorted || !join.Updating || !slices.ContainsFunc(join.Inputs(), l.expiry.hasReturningKeys) {
		return
	}

	fix := "SET 'weir.order' = 'time'"
	lacksWatermark := func(r *relation.Relation) bool { return r.Table != nil && !r.Timed }
	if slices.ContainsFunc(upstream(nil, join), lacksWatermark) {
		fix = "give the tables a WATERMARK and " + fix
	}

	l.report.Warnf(join.Pos, "if a key returns after its TTL, its matches in this join depend on the order of arrival; "+
		"%s, or choose a TTL that is longer than the life of a key", fix)
}

// warnOfUnusedWatermarks warns of each TTL of a job that counts Kafka timestamps although its stream has
// a WATERMARK. needsEventTime tells why such a TTL does not simply get event time.
func (l *lowering) warnOfUnusedWatermarks() {
	if l.Local != nil || l.Script.Session.ChoseTime {
		return
	}

	var all []*relation.Relation
	for _, out := range l.Outputs {
		all = upstream(all, out.Relation)
	}

	unused := func(in *relation.Relation) bool { return isStream(in) && in.Timed && !l.timed[in] }
	for _, r := range all {
		if l.expiry.ttl[r] != "" && r.Timed && slices.ContainsFunc(r.Inputs(), unused) {
			l.report.Warnf(r.Pos, "the TTL of this query counts Kafka timestamps, although its input has a WATERMARK; "+
				"SET 'weir.event_time' to 'declared' to count event time, or to 'needed' to accept that")
		}
	}
}

// readsOnlyKey reports whether e has the same value for all rows with one key, as rn > 3 has.
func readsOnlyKey(e *expr.Expr) bool {
	if e.Op == expr.Part {
		return e.Name == "KEY"
	}
	return e.Op != expr.Field && !slices.ContainsFunc(e.Args, func(arg *expr.Expr) bool { return !readsOnlyKey(arg) })
}
