package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// Some results depend on the order of a key's records: LAST_VALUE, ORDER BY PROCTIME(), or the row
// that an upsert table keeps. That order is well defined only if all records of the key take one
// way through the job, from one partition and through the same subtasks.
//
// This file finds such parts of a script, and follows their key upstream to see whether that holds.
// If it does not, the script gets a warning, or with 'weir.order' = 'time' the records are sorted.
// In the code, parts are the expressions that hold the values of that key in one relation.

// arrivalUse is a part of a script whose results follow the order in which the records of a key arrive.
type arrivalUse struct {
	pos syntax.Pos
	// subject names this part of the script at the start of the warning, such as "LAST_VALUE".
	subject string
	input   *relation.Relation
	// key computes, from a record of input, the key within which the order matters.
	key *expr.Expr
	// comparesPositions is true if the order of a partition decides, whichever steps lie between; see
	// positions.go.
	comparesPositions bool
}

// orderedAggregates has the subject for each function that follows the order of its input.
var orderedAggregates = map[string]string{
	"first": "FIRST_VALUE", "last": "LAST_VALUE",
	"collect": "a list without ORDER BY", "collect_once": "a list without ORDER BY",
}

// arrivalUseOf returns how r depends on the order of arrival, or nil if r ends with the same rows
// in any order. A group with a window gives nil, because it goes by event time.
func arrivalUseOf(r *relation.Relation) *arrivalUse {
	const byProcTime = "ORDER BY a processing time"

	switch {
	case r.Rank != nil && r.Rank.OnArrival:
		return &arrivalUse{r.Pos, byProcTime, r.Rank.Input, r.Rank.Key, r.Rank.Kind != relation.First}
	case r.ReadsChangelog() && r.Updating && r.Call.FromChangelog.Count == "":
		return &arrivalUse{r.Pos, "FROM_CHANGELOG", r.Call.Inputs[0], r.Call.FromChangelog.Key, true}
	case r.Over != nil && r.Over.OnArrival:
		return &arrivalUse{r.Pos, byProcTime, r.Over.Input, r.Over.Key, false}
	case r.Recognize != nil && r.Recognize.OnArrival:
		return &arrivalUse{r.Pos, byProcTime, r.Recognize.Input, r.Recognize.Key, false}
	case r.Query == nil || r.Query.Group == nil || r.Query.Group.Window != nil:
		return nil
	}

	for _, a := range r.Query.Group.Aggregates {
		if subject := orderedAggregates[a.Function]; subject != "" {
			return &arrivalUse{a.Pos, subject, r.Query.Input, r.Query.Group.Key, !collectsInOrder(r.Query.Group)}
		}
	}
	return nil
}

// arrivalUseOfOutput returns the use for an INSERT of a stream into an upsert table, where the last
// record of a key wins. It returns nil for other outputs. It also returns nil if a step of the job,
// such as a rank, already sends all records of a key through one subtask and only queries follow
// it.
func arrivalUseOfOutput(out *relation.Output) *arrivalUse {
	r, t := out.Relation, out.Target
	if out.Key == nil || r.Updating || !t.Upsert {
		return nil
	}

	subject := "the row that " + t.Name + " keeps for a key"
	if out.Update != nil {
		subject = "the result of DO UPDATE for a key of " + t.Name
	}
	use := &arrivalUse{r.Pos, subject, r.Query.Input, out.Key, comparesPositions(out)}
	if path := use.keyPath(); path.partitioned && path.direct && path.origin.Table == nil {
		return nil
	}
	return use
}

// keyPath is the way on which the records of a key reach an arrivalUse.
type keyPath struct {
	// origin is the table or the last step that distributes the records.
	origin *relation.Relation
	// partitioned is true if origin delivers all records of a key through one partition or subtask.
	partitioned bool
	// direct is true if only queries follow origin.
	direct bool
	// scattering has the lookups downstream of origin that send the records of one key to several
	// subtasks.
	scattering []*relation.Relation
}

// keyPath follows the key of u upstream, through queries, lookups and UNNEST, to the relation that
// distributes the records. What lies before a lookup or an UNNEST counts only if it is a table, or
// an OVER or a TO_CHANGELOG that is partitioned by that key. Otherwise the path ends at the nearest
// lookup or UNNEST, and is not partitioned.
func (u *arrivalUse) keyPath() (path keyPath) {
	r, parts := throughQueries(u.input, copiedBy(u.key))
	first := r
	for side := streamSide(r); side != nil; side = streamSide(r) {
		if scatters(r, parts) {
			path.scattering = append(path.scattering, r)
		}
		r, parts = throughQueries(side.Input, carriedFrom(side, parts))
	}

	path.origin, path.partitioned, path.direct = r, isPartitionedBy(r, parts), r == first
	if !path.direct && r.Table == nil && (r.Over == nil && !listsChanges(r) || !path.partitioned) {
		return keyPath{origin: first}
	}
	return path
}

// throughQueries follows parts, which read columns of r, upstream until it reaches a group or a
// relation that is no query. It returns that relation, and the expressions there of which parts are
// copies. For a group, those read the key and the aggregates.
func throughQueries(r *relation.Relation, parts []*expr.Expr) (*relation.Relation, []*expr.Expr) {
	for r.Query != nil {
		parts = copiedInto(r, parts)
		if r.Query.Group != nil {
			break
		}
		r = r.Query.Input
	}
	return r, parts
}

// copiedInto returns the expressions of the query r of which parts, which read its columns, are copies.
func copiedInto(r *relation.Relation, parts []*expr.Expr) (behind []*expr.Expr) {
	for _, c := range r.Columns {
		if c.Read != nil && c.Value != nil && containsAll(parts, c.Read) {
			behind = append(behind, copiedBy(c.Value)...)
		}
	}
	return behind
}

// streamSide returns the stream of a lookup in a topic or of an UNNEST, and otherwise nil.
func streamSide(r *relation.Relation) *relation.Side {
	switch {
	case r.Updating:
	case r.Join != nil && r.Join.Kind == relation.Latest:
		return r.Join.Left
	case r.Unnest != nil && r.Unnest.Lookup == nil:
		return r.Unnest.Parent
	}
	return nil
}

// carriedFrom returns the values of a side's input that some of parts are copies of.
func carriedFrom(side *relation.Side, parts []*expr.Expr) (behind []*expr.Expr) {
	for _, part := range parts {
		if c, carried := side.Used[part.Name]; carried && part.Op == expr.Field {
			behind = append(behind, copiedBy(c.Value)...)
		}
	}
	return behind
}

// readsOnly reports whether all fields of e are among parts.
func readsOnly(e *expr.Expr, parts []*expr.Expr) bool {
	return !e.Contains(func(read *expr.Expr) bool { return read.Op == expr.Field && !containsAll(parts, read) })
}

// isPartitionedBy reports whether all records of r that agree in parts come from one partition or
// subtask, because the key of r consists of some of those values.
func isPartitionedBy(r *relation.Relation, parts []*expr.Expr) bool {
	switch {
	case r.Table != nil:
		lacks := func(i int) bool { return !containsAll(parts, r.Columns[i].Read) }
		return r.Table.KeyIndexes != nil && !slices.ContainsFunc(r.Table.KeyIndexes, lacks)
	case r.Query != nil:
		return hasGroupKey(parts, r.Query.Group)
	case r.Rank != nil:
		return containsAll(parts, r.Rank.Key.Args...)
	case r.Over != nil:
		return containsAll(parts, r.Over.Key.Args...)
	case r.HasTimers():
		return hasCallKey(parts, r)
	case listsChanges(r):
		return hasRowKey(parts, r)
	}
	return false
}

// hasCallKey reports whether parts has the whole key of a Process or a Delay. The results of a Process
// begin with that key, and a Delay passes its fields on.
func hasCallKey(parts []*expr.Expr, r *relation.Relation) bool {
	key := r.Call.Keys()[0].Args
	if r.Call.Delay != nil {
		return containsAll(parts, key...)
	}
	return !slices.ContainsFunc(r.Columns[:len(key)], func(c relation.Column) bool { return !containsAll(parts, c.Read) })
}

// hasGroupKey reports whether parts has the whole key of g. A window over a table has its bounds in
// that key, and if parts has any value that is computed from a bound, all bounds count as present.
func hasGroupKey(parts []*expr.Expr, g *relation.Group) bool {
	isKeyTime := func(e *expr.Expr) bool { return e.Op == expr.Part && e.Name == "KEY" && e.Type.IsTimestamp() }
	hasBound := g.Window != nil && slices.ContainsFunc(parts, func(e *expr.Expr) bool { return e.Contains(isKeyTime) })

	for i, value := range g.Key.Args {
		part := expr.Stored(value, expr.Part, "KEY", expr.IntLiteral(i+1))
		isBound := hasBound && value.Type.IsTimestamp()
		if !isBound && !containsAll(parts, part) {
			return false
		}
	}
	return true
}

// copiedBy returns e, and the values that it only converts or puts into a key.
func copiedBy(e *expr.Expr) []*expr.Expr {
	values := []*expr.Expr{e}
	if e.Op == expr.Cast || e.Calls("ROW", "KEY_OBJECT", "JSON_TIME") {
		for _, arg := range e.Args {
			values = append(values, copiedBy(arg)...)
		}
	}
	return values
}

func containsAll(list []*expr.Expr, values ...*expr.Expr) bool {
	return !slices.ContainsFunc(values, func(value *expr.Expr) bool {
		return !slices.ContainsFunc(list, func(e *expr.Expr) bool { return expr.SameText(e, value) })
	})
}

// joinsWindows reports whether r is a join with a windowed group anywhere upstream of its left
// side.
func joinsWindows(r *relation.Relation) bool {
	isWindow := func(r *relation.Relation) bool {
		return r.Query != nil && r.Query.Group != nil && r.Query.Group.Window != nil
	}
	return r.Join != nil && slices.ContainsFunc(upstream(nil, r.Join.Left.Input), isWindow)
}

// hasChosenOrder reports whether this is a local run, or the script sets 'weir.order' to 'time' or
// 'arrival'. The order of arrival then needs no warning, and lookups need not be turned into
// broadcasts to keep it (key_order.go).
func (o *Options) hasChosenOrder() bool {
	return o.Local != nil || o.Script.Session.InTimeOrder || o.Script.Session.AcceptsArrival
}

// hasUndefinedOrder reports whether the records of a key can reach u in an undefined order, and the
// script has not chosen one. u may be nil.
func (l *lowering) hasUndefinedOrder(u *arrivalUse) bool {
	if u == nil || l.hasChosenOrder() || u.keyPath().partitioned || u.hasUUIDKey() {
		return false
	}
	// The watermark releases windows in order, so a join of their results has an order too.
	return !slices.ContainsFunc(upstream(nil, u.input), joinsWindows) && !u.isOrderedByPositions()
}

// hasUUIDKey reports whether a part of the key is the result of UUID(), so that no two records share it.
func (u *arrivalUse) hasUUIDKey() bool {
	isUUID := func(e *expr.Expr) bool { return expr.IsSupplied(e) && e.Args[0].Name == function.SuppliedUUID }
	parts := copiedBy(u.key)
	for r := u.input; !slices.ContainsFunc(parts, isUUID); r = r.Query.Input {
		if r.Query == nil || r.Query.Group != nil {
			return false
		}
		parts = copiedInto(r, parts)
	}
	return true
}

// warnOfUpsertOrder is warnOfArrival for an output and its use. Weir cannot tell whether the order
// matters to the user's own statement, so that gets only advice.
func (l *lowering) warnOfUpsertOrder(out *relation.Output, u *arrivalUse) {
	switch {
	case !l.hasUndefinedOrder(u), out.Update != nil && out.Update.Commutes:
	case out.Target.HasOwnSQL():
		l.report.Advise(u.pos, "the statement of "+out.Target.Name+" runs for the rows of a key in their order of "+
			"arrival, which can vary if they come from several partitions; if the order matters to the statement, "+
			"SET 'weir.order' to 'time', and otherwise to 'arrival'")
	default:
		l.warnOfArrival(u)
	}
}

// warnOfArrival warns if the records of a key can reach u in an undefined order, and the script has
// not chosen an order. It gives at most one warning, with the most specific cause: a step with
// another key, then a lookup, then several partitions. u may be nil.
func (l *lowering) warnOfArrival(u *arrivalUse) {
	if !l.hasUndefinedOrder(u) {
		return
	}
	if !u.comparesPositions && l.warnOfRegrouping(u, "SET 'weir.order' to 'time' to sort the records") {
		return
	}
	for _, route := range u.routes() {
		// Look for a lookup that reorders the records only because the table declares no key. With
		// a declared key, key_order.go keeps the order. If a step on the route distributes the
		// records by another key (route.regrouping), a declaration would not help.
		if u.comparesPositions || route.declared || route.scattering == nil || route.regrouping != nil {
			continue
		}
		l.report.Warnf(u.pos, "%s depends on the order of arrival, and the lookup in %s reorders even one partition; "+
			"if each key is in one partition of %s, declare that key with 'key.fields', "+
			"or else SET 'weir.order' to 'time' to sort the records, or to 'arrival' to accept that",
			u.subject, route.scattering[0].Join.Alias, route.table.Table.Name)
		return
	}
	l.report.Warnf(u.pos, "%s depends on the order of arrival if a key has records in several partitions; "+
		"SET 'weir.order' to 'time' to sort them, or to 'arrival' to accept that", u.subject)
}

// orderFor handles the order of s for the use u, which may be nil. It warns if that order is
// undefined. If the script asks for the order of time, it adds an operator that sorts s before the
// step of r. That step could not sort by itself without dropping late records.
func (l *lowering) orderFor(s *stream, r *relation.Relation, role string, u *arrivalUse) {
	l.warnOfArrival(u)
	l.sortFor(s, r, role, u)
}

// sortFor is orderFor without the warning.
func (l *lowering) sortFor(s *stream, r *relation.Relation, role string, u *arrivalUse) {
	// Records without event time cannot be sorted.
	if u == nil || !l.Script.Session.InTimeOrder || !l.timed[u.input] {
		return
	}

	if r.Over == nil { // the verb over ignores tombstones by itself
		l.dropTombstones(s, r)
	}
	o := l.stateful(s, r, role, "stream; records wait for the watermark")
	// If r is a query, it is the query of an output, whose SELECT list has already set the key.
	if r.Query == nil {
		o.setExpr("key", u.key)
	}
	o.set("filter", "true")
	o.set("order", "event_time")
}

// addKafkaTime is for a job with 'weir.order' = 'time'. It gives event time to each table on whose
// order a result depends. Without a WATERMARK, that is the Kafka timestamp. It leaves out the
// tables in which a lookup searches, because those must not wait for a watermark, and the streams
// of a pipeline file, whose sources the script does not write.
func (l *lowering) addKafkaTime(all []*relation.Relation) {
	var uses []*arrivalUse
	var lookedUp []*relation.Relation
	for _, r := range all {
		uses = append(append(uses, arrivalUseOf(r)), arrivalUsesOfCall(r)...)
		if r.Join != nil && r.Join.Kind == relation.Latest {
			lookedUp = upstream(lookedUp, r.Join.Right.Input)
		}
	}
	for _, out := range l.Outputs {
		uses = append(uses, arrivalUseOfOutput(out))
	}

	var sorted []*relation.Relation
	for _, u := range uses {
		if u != nil {
			sorted = upstream(sorted, u.input)
		}
	}
	for _, r := range sorted {
		if r.Table != nil && !slices.Contains(lookedUp, r) && !isOfPipeline(r.Table) {
			l.timed[r] = true
		}
	}
	l.passTimeOn(all)
}

// passTimeOn gives event time to each relation that inherits it.
func (l *lowering) passTimeOn(all []*relation.Relation) {
	for spreading := true; spreading; {
		spreading = false
		for _, r := range all {
			if !l.timed[r] && l.inheritsTime(r) {
				l.timed[r], spreading = true, true
			}
		}
	}
}

// inheritsTime reports whether r has inputs and all of them have event time. For a lookup, only the
// stream counts. It is for a script with 'weir.order' = 'time'.
func (l *lowering) inheritsTime(r *relation.Relation) bool {
	if r.HasTimers() && !r.Timed || r.ReadsChangelog() { // these results have no event time
		return false
	}
	inputs := r.Inputs()
	if r.Join != nil && r.Join.Kind == relation.Latest {
		inputs = inputs[:1]
	}
	return inputs != nil && !slices.ContainsFunc(inputs, func(in *relation.Relation) bool { return !l.timed[in] })
}
