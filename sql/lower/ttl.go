package lower

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/sql/analysis"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// A TTL removes the state of a key. If a step downstream has stored the rows of that key too, they
// must become final there: they stay in the results, but leave the state. This file works out which
// steps get a TTL, and whose rows become final.

// expiry tells what the TTLs of a script do to the relations with changing rows.
type expiry struct {
	// ttl has the TTL of each relation whose keys expire: a group, a top-N, a deduplication that
	// keeps the last row, or a union.
	ttl map[*relation.Relation]string
	// final has, for each relation whose rows become final, the TTL that causes that. It is empty
	// for a step with a TTL that stores no copy of its results; see omitsTable.
	final map[*relation.Relation]string
	// rest has the option left_rest of each join that computes a correlated subquery: how long the
	// join keeps a left row that has become final; see setRest.
	rest map[*relation.Relation]string
	// retracted are the relations whose old rows a later step needs. An old row is the one that an
	// update or a deletion replaces.
	retracted []*relation.Relation
	// versions are the relations that a join or a window reads by event time.
	versions []*relation.Relation
	// session is the TTL that the script sets with table.exec.state.ttl.
	session string
	// ofUnions has the TTL for the rows of the streams in each union.
	ofUnions map[*relation.Relation]string
	// windows has the steps whose rows become final when a window ends. ifAsked has the steps that
	// would do so if the script set weir.final_windows. Messages recommend that setting for them.
	windows, ifAsked *analysis.FinalWindows
}

// newExpiry analyzes the relations that the outputs read. It first collects what the readers need,
// because that decides whether a step with a TTL must store its results.
func newExpiry(outputs []*relation.Output, session connector.Session) *expiry {
	e := &expiry{
		ttl: map[*relation.Relation]string{}, final: map[*relation.Relation]string{},
		rest: map[*relation.Relation]string{}, session: session.TTL, ofUnions: keepReadOnce(outputs, session.TTL),
	}
	for _, out := range outputs {
		// These rows go to operators of a YAML pipeline file, which may need the old rows too.
		if isOfPipeline(out.Target) {
			e.retracted = upstream(e.retracted, out.Relation)
		}
	}

	all := relationsOf(outputs)
	for _, r := range all {
		e.addReader(r)
	}
	for _, r := range all {
		e.derive(r)
		e.setRest(r)
	}

	e.findFinalWindows(all, session.FinalWindows)
	return e
}

// addReader notes what r needs of the relations before it, in e.retracted and e.versions.
//
// A sink can simply overwrite the row of a key. A later aggregate, or a filter on a changing value,
// also needs the old row, to take back its effect. A filter that reads only the key does not,
// because it gives the same answer for both rows.
func (e *expiry) addReader(r *relation.Relation) {
	switch q := r.Query; {
	// HAVING filters the results of r itself, so r must supply its old rows too.
	case q != nil && q.Having != nil:
		e.retracted = upstream(e.retracted, r)
	// These need the old rows of their inputs: any step that is no query, a query that stores its
	// columns, a group, and a WHERE that reads more than the key or calls a user's function.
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

// derive decides on the TTL of r and of its inputs. It returns the TTL that makes the rows of r
// final, or "".
func (e *expiry) derive(r *relation.Relation) (final string) {
	if final, done := e.final[r]; done || !r.Updating {
		return final
	}
	for _, in := range r.Inputs() {
		final = cmp.Or(final, e.derive(in))
	}

	switch {
	case r.Query != nil && r.Query.Group != nil:
		final = e.ofGroup(r)
	// A top-N without PARTITION BY has a single list, which does not expire. The step that gives
	// rows the key of a sink (LatestWins) gets no TTL, and inherits the final rows of its input.
	case r.Rank != nil && !r.Rank.LatestWins:
		final = e.ofKeys(r, r.Rank.TTL, len(r.Rank.Key.Args) > 0 || r.Rank.Deduplicates)
	case r.Join != nil:
		final = e.ofJoin(r, final)
	// A union of a table with a stream stores each record of the stream as a row.
	case slices.ContainsFunc(r.Union, isStream) && connector.Expires(e.session):
		e.ttl[r], final = e.ofUnions[r], e.ofUnions[r]
	}
	e.final[r] = final
	return final
}

// setRest handles a group or a rank r that computes a correlated subquery, such as one with y.price
// > x.price. Its input is a join of the subquery's rows with the distinct values of x.price, which
// are called parameters. A parameter may become final while r still has its key. The join must then
// keep it for the TTL of r, or forever if r has none.
func (e *expiry) setRest(r *relation.Relation) {
	if !combinesRows(r) {
		return
	}

	// Find the join upstream, past steps with one input that neither group nor rank.
	pairs := r.Inputs()[0]
	for pairs.Join == nil && !combinesRows(pairs) && len(pairs.Inputs()) == 1 {
		pairs = pairs.Inputs()[0]
	}
	if j := pairs.Join; j != nil && j.LeftIsParameters && e.final[j.Left.Input] != "" {
		e.rest[pairs] = cmp.Or(e.ttl[r], century)
	}
}

// combinesRows reports whether r is a rank or a group.
func combinesRows(r *relation.Relation) bool {
	return r.Rank != nil || r.Query != nil && r.Query.Group != nil
}

func isStream(r *relation.Relation) bool { return !r.Updating }

// needsOldRows reports whether a group or a rank must store a copy of its results as a table, even
// if it has a TTL. It must if its input rows change, or if a later step needs its old rows.
func (e *expiry) needsOldRows(r *relation.Relation) bool {
	return r.Inputs()[0].Updating || slices.Contains(e.retracted, r)
}

// omitsTable reports whether r has a TTL and stores no copy of its results. That saves state, and
// the outputs still have the same rows in the end.
func (e *expiry) omitsTable(r *relation.Relation) bool {
	return e.ttl[r] != "" && r.Union == nil && !e.needsOldRows(r)
}

// grows reports whether a group or a rank gets rows that are never deleted: those of a stream, or
// final rows.
func (e *expiry) grows(r *relation.Relation) bool {
	in := r.Inputs()[0]
	return !in.Updating || e.final[in] != ""
}

// century is a TTL that in practice never ends.
const century = "36500d"

// ofGroup gives a group its TTL, and returns that TTL if it makes rows final.
//
// A group without a key has a single total, which must not expire and start again from zero. If the
// script has a TTL and no reader needs the old rows, it gets a TTL of a century. That TTL expires
// nothing, but a group with a TTL stores no copy of its results (see omitsTable). Running jobs
// already have their state in that form, so the plan must keep it.
func (e *expiry) ofGroup(r *relation.Relation) string {
	ttl := r.Query.Group.TTL
	if len(r.Key) == 0 {
		return e.ofKeys(r, century, connector.Expires(ttl) && !e.needsOldRows(r))
	}
	return e.ofKeys(r, ttl, true)
}

// ofKeys gives a group or a rank the TTL if applies is true and its input can grow. It returns that
// TTL if it makes rows final, and otherwise "".
func (e *expiry) ofKeys(r *relation.Relation, ttl string, applies bool) string {
	if !applies || !connector.Expires(ttl) || !e.grows(r) {
		return ""
	}

	e.ttl[r] = ttl
	if e.omitsTable(r) {
		return ""
	}
	return ttl
}

// ofJoin returns the TTL that makes the rows of a join final, or "". inherited is the one that does
// so for its inputs.
func (e *expiry) ofJoin(r *relation.Relation, inherited string) string {
	// The results of other joins have the keys of their left rows, and become final with those.
	if r.Join.Kind != relation.Regular {
		return e.final[r.Join.Left.Input]
	}

	for _, side := range []*relation.Side{r.Join.Left, r.Join.Right} {
		// A stream's rows expire in the join. If a later step has stored the results, it must learn
		// that they are final.
		if isStream(side.Input) && expires(side) && slices.Contains(e.retracted, r) {
			return side.TTL
		}
	}
	return inherited
}

// ofSide returns the TTL of a side of a regular join. If the side has none of its own and its input
// has final rows, that is the TTL which makes them final.
func (e *expiry) ofSide(side *relation.Side) string { return cmp.Or(side.TTL, e.final[side.Input]) }

// hasTTL reports whether some state of r expires by a TTL.
func (e *expiry) hasTTL(r *relation.Relation) bool {
	switch {
	case r.Join != nil:
		return connector.Expires(e.ofSide(r.Join.Left)) || connector.Expires(e.ofSide(r.Join.Right))
	case r.Over != nil:
		return connector.Expires(r.Over.TTL) && !endsWithRange(r.Over)
	case r.Rank != nil && r.Rank.Kind == relation.First:
		return connector.Expires(r.Rank.TTL)
	}
	return e.ttl[r] != ""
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

// writeAggregate gives the operator o of a group or a top its TTL. Over a stream it also makes the
// results a table, unless a TTL applies and no reader needs their old rows.
func (e *expiry) writeAggregate(o section, r *relation.Relation) {
	e.write(o, r)
	if isStream(r.Inputs()[0]) && !e.omitsTable(r) {
		o.set("table", "true")
	}
}

// readsOnlyKey reports whether e has the same value for all rows with one key, because it reads
// only the key. An example is a condition on the row number of a top-N, which is a part of its key.
func readsOnlyKey(e *expr.Expr) bool {
	if e.Op == expr.Part {
		return e.Name == "KEY"
	}
	return e.Op != expr.Field && !slices.ContainsFunc(e.Args, func(arg *expr.Expr) bool { return !readsOnlyKey(arg) })
}
