package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// This file writes the operators of a join. Each side first gets a map with only the columns that
// the query uses, which the side is said to carry. The verb join then stores and matches those
// rows. For JOIN shops s in a view v, the operators are v-join-s-left, v-join-s-right and v-join-s.
// relation.JoinKind lists the kinds of joins.
//
// A guard is a condition that excuses the errors of an expression in the rows that it excludes; see
// analysis.Guards.

const boundedByTables = "state is bounded by the rows of the tables"

func joinRole(r *relation.Relation) string { return "join-" + itemName(r.Join.Alias) }

// join writes a map for each side, the verb join, and a filter for the further conditions.
func (l *lowering) join(r *relation.Relation) stream {
	// r may end a chain of joins that can run in another order. With DimensionsFirst, the whole
	// chain is written in that order instead; see dimensions.go. HasMovableJoins tells
	// withDimensionsFirst that the job has such a further form.
	if chain := l.chainTo(r); chain != nil {
		l.HasMovableJoins = true
		if l.DimensionsFirst {
			return chainWriter{l, chain}.write()
		}
	}

	j, role := r.Join, joinRole(r)
	s, fields := l.side(r, role+"-left", j.Left)
	right, _ := l.side(r, role+"-right", j.Right)
	// A second row in a scalar subquery is an error. If its rows change, it can have two for a
	// moment although the query is correct. So a job refuses such a subquery; a local run accepts
	// it.
	if j.CountsChangingRows && l.Local == nil {
		l.report.Errorf(r.Pos, "the rows of this subquery change, so a new row may arrive before the old one leaves, "+
			"which is an error; use an aggregate such as MAX, add ORDER BY with LIMIT 1, or select the row by its key")
	}

	// about says what limits the state, for the comment above the operator in the pipeline file.
	about := "state ends with the time bounds"
	if j.Kind == relation.Regular {
		about = l.regularBound(r)
	} else if j.Kind != relation.Interval {
		about = boundedByTables
		if j.Right.Key != nil {
			l.rekey(&right, r, role)
		}
	}
	// A lookup moves records to the join key, which can reorder those of one Kafka key. toOrder has
	// the lookups where a result depends on that order. With InKeyOrder, they are written in a form
	// that keeps it; see key_order.go.
	needsOrder := slices.Contains(l.toOrder, r)
	if needsOrder && l.Options.InKeyOrder {
		j = l.inKeyOrder(r, fields)
	}
	o := l.stateful(&s, r, role, describe(r.Facts)+"; "+about)
	if needsOrder {
		l.LookupsToOrder = append(l.LookupsToOrder, o.key.Value)
	}
	if slices.Contains(l.reordering, r) {
		l.ReorderingLookups = append(l.ReorderingLookups, o.key.Value)
	}
	if !j.Broadcast {
		o.setExpr("key", j.Left.Key, l.guards.OfKey(r, j.Left)...)
	}
	verb := o.sub("join")
	verb.set("with", right.names[0])
	verb.set("type", j.Type)
	l.joinKind(o, r, j)
	l.pairs(verb, r, j)
	// If the join feeds a correlated subquery, a left row may become final while the subquery's
	// group or rank still has its key. left_rest keeps the row for that long; see expiry.setRest.
	if rest := l.expiry.rest[r]; rest != "" {
		o.set("left_rest", rest)
	}
	s.tombstones = false // the verb join drops the tombstones of a stream
	if j.Filter != nil {
		filter := l.operator(&s, r, role+"-on", j.Filter.Pos, describe(r.Facts))
		filter.setExpr("filter", j.Filter, l.guards.OfCondition(r, j.Filter)...)
	}
	return s
}

// joinKind sets the keys of the operator o that depend on the kind of j.
func (l *lowering) joinKind(o section, r *relation.Relation, j *relation.Join) {
	verb := o.sub("join")
	switch j.Kind {
	case relation.Interval:
		verb.setExpr("key", j.Right.Key, l.guards.OfKey(r, j.Right)...)
		verb.setList("between", duration(j.Between.Lower), duration(j.Between.Upper))
		if j.WindowEnd != nil {
			o.set("final_at", expression(j.OfSides(j.WindowEnd).FullText()))
		}
		// A record can be late for this join, so the sources need a policy for such records.
		l.inEventTime(r)
		// An inner join has no unmatched rows to emit, so it need not wait for the watermark.
		if j.Type == syntax.Inner && !l.Script.Session.InTimeOrder {
			o.set("order", "arrival")
		}
	case relation.AsOf:
		verb.set("at", "as_of")
		// The left side needs the time at which it reads the table. The table's sources must order the
		// versions of a row by event time, because the join picks a version by that time.
		l.lookupTime(o, r)
		l.versionsByTime(j.Right.Input)
	case relation.Latest:
		if !j.Broadcast {
			verb.set("at", "latest")
		}
	case relation.Regular:
		l.regular(o, r)
	}
}

// pairs sets the keys of the verb that tell which rows are compared, and what a match gives. j is
// r.Join, or the copy that inKeyOrder has made of it.
func (l *lowering) pairs(verb section, r *relation.Relation, j *relation.Join) {
	if j.Broadcast {
		verb.set("broadcast", "true")
	}
	if j.On != nil {
		var guards []*expr.Expr
		for _, guard := range l.guards.OfCondition(r, j.On) {
			guards = append(guards, j.OfSides(guard))
		}
		verb.setExpr("on", j.OfSides(j.On), guards...)
	}
	// A lookup by the table's key has at most one match, and so nothing to compare.
	if j.Pick != nil && (j.Pick.Exists || r.Join.Broadcast) {
		pick := relation.Pick{Exists: j.Pick.Exists}
		for _, t := range j.Pick.By {
			pick.By = append(pick.By, relation.Term{Value: j.OfSides(t.Value), Descending: t.Descending})
		}
		setPick(verb, pick)
	}
	for _, c := range j.Left.Carried() {
		verb.sub("select").set(c.Field, "left."+c.Field)
	}
	// A semi or an anti join emits no columns of the right side.
	if j.Filters() {
		return
	}
	for _, c := range j.Right.Carried() {
		verb.sub("select").setDefault(c.Field, "right."+c.Field)
	}
}

// side writes an input of the join r, and a map to the columns that the join stores. It returns the
// resulting stream, and the section of that map, to which the caller may add fields.
func (l *lowering) side(r *relation.Relation, role string, side *relation.Side) (stream, section) {
	s := l.relation(side.Input)
	fields := l.operator(&s, r, role, r.Pos, describe(side.Input.Facts)).sub("map")
	for _, c := range side.Carried() {
		fields.setExpr(c.Field, c.Value, l.guards.OfCarried(r, side, c)...)
	}
	l.retime(&s, r, role, side.Retime)
	return s, fields
}

// rekey gives the right table of a join the key that the left side computes. It uses the verb top
// with one row for each key. The rows then stay a table throughout, so a lookup still waits until
// they are loaded.
func (l *lowering) rekey(s *stream, r *relation.Relation, role string) {
	side := r.Join.Right
	o := l.stateful(s, r, role+"-key", describe(side.Input.Facts)+"; state is bounded by the rows of the input")
	o.setExpr("key", side.Key)
	top(o, 1, nil)
	// If the input has a TTL, a key can come back after its row has become final. With latest, the
	// new row replaces the final one.
	if l.expiry.final[side.Input] != "" {
		o.sub("top").set("latest", "true")
	}
	o.sub("top").set("output", "rows")
}

// unnest writes UNNEST as the verb flat_map, or else a lookup in a database.
func (l *lowering) unnest(r *relation.Relation) stream {
	if r.Unnest.Lookup != nil {
		return l.lookup(r)
	}

	s := l.relation(r.Unnest.Parent.Input)
	l.dropTombstones(&s, r)
	o := l.operator(&s, r, "unnest-"+itemName(r.Unnest.Alias), r.Pos, describe(r.Facts))
	o.setExpr("flat_map", r.Unnest.Rows())
	o.set("unnest_output", "rows")
	return s
}
