package joins

import (
	"slices"
	"sync"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// Check returns the join of two checked inputs, or nil after an error.
//
// It first chooses a kind from the inputs alone, in chooseKind. Two streams start as an interval
// join, and two tables usually as a join by the key of the right one. match then looks for the time
// bounds or the key that this kind needs, and makes the join a regular one if it finds none. Last,
// the columns of both sides are updated to describe the results.
//
// In this file, an input is a table if it is Updating, and a stream otherwise. j.Filters is true for
// a semi or an anti join.
func Check(b *clause.Builder, q clause.Context, def *syntax.Join, left, right *clause.Input) *clause.Input {
	earlier := len(b.Errors)
	j := &relation.Join{
		Type: def.Type, Alias: right.Alias, Left: clause.NewSide(left, "l_", def.Pos),
		Right: clause.NewSide(right, "r_", def.Pos), WrittenType: def.Type,
	}
	// chooseKind may swap j.Left and j.Right. written keeps the order of the query, on which the
	// order of the columns and the TTL of each side depend.
	written := [2]*relation.Side{j.Left, j.Right}
	on, names := using(b, def, written)
	for _, alias := range right.Names.Tables {
		RequireNewAlias(b, def.Pos, left, alias)
	}
	if def.On != nil {
		on = b.Conjuncts(b.PerRow(b.Condition(names, def.On, "ON"), "ON"))
	}
	j.Pick = pickOf(b, def, names, keyColumns(right, j.Right.Columns))
	chooseKind(b, j, def, left.Names)
	if len(b.Errors) > earlier || b.Exhausted() {
		return nil
	}
	if j.Kind == relation.AsOf {
		on = append(on, timeLookup(b, q, j, def.Right.AsOf, left.Names)...)
	}

	// A semi or an anti join starts as a regular one, but with time bounds it can be an interval
	// join. mayFilterByTime counts inferred timings (see below), so match must count them too.
	if mayFilterByTime(j, on) && prefersInterval(b, q) {
		j.Kind, j.Infers = relation.Interval, true
	}

	where := sync.OnceValue(func() []*expr.Expr { return b.Borrowed(q, names) })
	// Some time bounds follow only from inferred timings, such as those after a union. With j.Infers
	// they count, and make an interval join of what would otherwise be a regular one.
	if needsInferredBounds(j, on, where) {
		j.Infers = prefersInterval(b, q)
	}
	if !match(b, j, def.Pos, on, where) {
		return nil
	}
	if j.Kind == relation.Regular {
		j.OnArrival = !b.Session.InTimeOrder
		written[0].TTL, written[1].TTL = sideTTL(b, q, written[0], left), sideTTL(b, q, written[1], right)
		findBounds(b, j, on, where)
		// A misplaced join lacks an equality only because of the order of the tables in FROM. Package
		// check has already warned of that, with better advice.
		if !q.Misplaced {
			warnOfAllPairs(b, j, def.Pos, on, where)
		}
	}
	r := &relation.Relation{Name: q.Name, Previously: q.Previously, Pos: def.Pos, Join: j, Facts: factsOf(j)}
	if r.Branches > relation.MaxBranches {
		b.Errorf(def.Pos, "with the views written out, the query has more than %d inputs; split the job at a topic",
			relation.MaxBranches)
		return nil
	}
	times := eventTimes(b, j, def.Pos)
	describeResults(j)
	// Build the names again, because describeResults has changed the columns.
	_, names = using(b, def, written)
	if j.Filters() {
		names = clause.ScopeOf(j.Left.Columns)
	}
	return &clause.Input{
		Relation: r, Names: names, Alias: "the left side",
		Times: times, TTL: longerTTL(j.Left.TTL, j.Right.TTL),
	}
}

// prefersInterval reports whether a join that can be an interval join or a regular one becomes an
// interval join. With a TTL and without 'weir.event_time' = 'declared', running jobs may have stored
// the state of a regular join. In that case it stays a regular join, or those jobs would lose their
// state. There is one exception: if the statement is invalid with the regular join, it is checked a
// second time with the interval join. b.Forms.Take returns true during that second check; see
// clause.StreamForms.
func prefersInterval(b *clause.Builder, q clause.Context) bool {
	session := b.Session
	return b.Forms.Take() || session.DeclaredTime || session.TTL == "" && clause.TTLEntries(q.Hints) == nil
}

// RequireNewAlias reports an error if the left side of a join has an alias already.
func RequireNewAlias(b *clause.Builder, at syntax.Pos, left *clause.Input, alias string) {
	if slices.Contains(left.Names.Tables, alias) {
		b.Errorf(at, "FROM has %s twice; give each an alias of its own", alias)
	}
}

// using returns the equalities of USING, and the columns of the join. Each name in USING gives one
// merged column, and those come first. The two original columns can then be named only with their
// tables. Without USING, the result has just the columns of both sides.
func using(
	b *clause.Builder, def *syntax.Join, sides [2]*relation.Side,
) (equalities []*expr.Expr, names *clause.Scope) {
	left, right := slices.Clone(sides[0].Columns), slices.Clone(sides[1].Columns)
	var merged []relation.Column
	for _, name := range def.Using {
		l, r := b.Find("column", name, clause.PlainNames(left)), b.Find("column", name, clause.PlainNames(right))
		if l < 0 || r < 0 {
			continue
		}
		x, y, column := left[l].Reference(), right[r].Reference(), left[l]
		switch def.Type {
		case syntax.Right:
			column = right[r]
		case syntax.Full:
			column = relation.Column{Name: column.Name, Read: b.Apply(name.Pos, "COALESCE", x, y)}
		}
		column.Table, column.CarriedAs, left[l].Qualified, right[r].Qualified = "", "", true, true
		merged, equalities = append(merged, column), append(equalities, b.Apply(name.Pos, "=", x, y))
	}
	return equalities, clause.ScopeOf(slices.Concat(merged, left, right))
}

// chooseKind sets j.Kind from what the inputs are, before the conditions are known. Two streams
// usually keep the zero value, which is Interval. It also turns a right join into a left one. left
// has the columns that FOR SYSTEM_TIME AS OF can read.
func chooseKind(b *clause.Builder, j *relation.Join, def *syntax.Join, left *clause.Scope) {
	l, r := j.Left.Input, j.Right.Input
	switch {
	case def.Right.AsOf != nil:
		temporal(b, j, b.Bind(left, def.Right.AsOf), left.Columns)
	case l.Updating != r.Updating, j.Filters():
		j.Kind = relation.Regular
	// A join by the right table's key cannot be a full join. It is also not used for a table that
	// grows with a stream, such as the result of a regular join.
	case l.Updating && (j.Type == syntax.Full || l.Grows || r.Grows):
		j.Kind = relation.Regular
	case l.Updating:
		j.Kind = relation.Tables
	}
	if j.Type == syntax.Right {
		j.Type, j.Left, j.Right = syntax.Left, j.Right, j.Left
	}
}

// factsOf derives the facts of a join's result from those of its inputs. The result has event time
// if both inputs have it. A join with the latest row needs it only on the left. A job can load the
// result before a first lookup in it (Loadable) only if it can load both inputs. The result is never
// Versioned, so a later join cannot read it FOR SYSTEM_TIME AS OF an event time.
func factsOf(j *relation.Join) relation.Facts {
	f, right := j.Left.Input.Facts, j.Right.Input.Facts
	f.Timed = f.Timed && (right.Timed || j.Kind == relation.Latest)
	f.Loadable, f.Versioned = f.Loadable && right.Loadable, false
	f.Branches = max(f.Branches, 1) + max(right.Branches, 1)
	if j.Kind == relation.Regular {
		return regularFacts(j, f)
	}
	return f
}

// eventTimes returns GREATEST(left time, right time) with its arguments in both orders. That is the
// event time of a pair, so a query can use the expression as its time. The result is nil unless j
// is an inner interval join, and each side has a column with its event time.
func eventTimes(b *clause.Builder, j *relation.Join, at syntax.Pos) (times []relation.Column) {
	isTime := func(c relation.Column) bool { return c.Timing.IsTime() }
	l, r := slices.IndexFunc(j.Left.Columns, isTime), slices.IndexFunc(j.Right.Columns, isTime)
	if j.Kind != relation.Interval || j.Type != syntax.Inner || l < 0 || r < 0 {
		return nil
	}
	x, y := j.Left.Columns[l].Read, j.Right.Columns[r].Read
	return []relation.Column{
		{Read: b.Apply(at, "GREATEST", x, y), Timing: eventtime.Exactly(0)}, {
			Read: b.Apply(at, "GREATEST", y, x), Timing: eventtime.Exactly(0),
		},
	}
}

// describeResults makes the columns of both sides describe the results of the join. A result does
// not have the Kafka key of its right row, so the right columns lose FromKey, the expression that
// reads them from that key. An interval join also changes the timings. For a regular join,
// regularFacts does this work.
func describeResults(j *relation.Join) {
	if j.Kind == relation.Regular {
		return
	}
	for i := range j.Right.Columns {
		j.Right.Columns[i].FromKey = nil
		// PROCTIME() in a table is when the row was stored. That is not the processing time of the
		// results that match the row later.
		if j.Right.Input.Updating {
			j.Right.Columns[i].IsProcTime = false
		}
	}
	if j.Kind == relation.Interval {
		id := new(eventtime.JoinID)
		delay(j.Left, eventtime.Absence{Join: id}, j.Between, j.Type != syntax.Inner, j.Type == syntax.Full)
		delay(j.Right, eventtime.Absence{Join: id, Right: true}, j.Between.Reversed(), j.Type == syntax.Full,
			j.Type != syntax.Inner)
	}
}

// delay updates the timings of the columns of s to describe the results of an interval join. The lag
// of a column is the record's event time minus the column's value. A pair has the later of its two
// event times, so the lag can grow. other is the range of the other side's time relative to this one.
//
// preserved is true if the side's unmatched rows are kept. A row with a null key is then emitted at
// once, with its own event time, so the lower bound of the lag does not grow.
//
// nullable is true if the side can be absent from a result. In a full join both flags are true. A
// column that could not be null before is then null only where its side is absent, and
// Timing.Absent records that. absent is the value for it, which identifies this side of this join.
func delay(s *relation.Side, absent eventtime.Absence, other eventtime.Span, preserved, nullable bool) {
	for i := range s.Columns {
		t := &s.Columns[i].Timing
		t.Lag.Upper += max(other.Upper, 0)
		if !preserved {
			t.Lag.Lower += max(other.Lower, 0)
		}
		if !nullable {
			continue
		}

		t.Absent = eventtime.Absence{}
		if preserved && !t.Nullable {
			t.Absent = absent
		}
		t.Nullable = true
	}
}
