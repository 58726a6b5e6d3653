package joins

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// With b.ts BETWEEN a.ts AND a.expires, the distance of the two times has no fixed bound, so the
// join is a regular one. Still, a row of a matches no event time after a.expires, and a row of b
// none after b.ts. Once the watermark has passed that time, only a late record could match the row.
// This file finds those times, so that the join can drop the row. That changes the results for late
// records, so the script must allow it with 'weir.bounded_joins'.

// mayBeBounded reports whether j is an inner join of two streams with event time.
func mayBeBounded(j *relation.Join) bool {
	l, r := j.Left.Input, j.Right.Input
	return j.Type == syntax.Inner && !l.Updating && !r.Updating && l.Timed && r.Timed
}

// findBounds sets, for each side of a regular join, the last event time of the other side that a
// row can match. It does so only if the script allows that.
func findBounds(b *clause.Builder, j *relation.Join, on []*expr.Expr, where func() []*expr.Expr) {
	if !b.Session.BoundedJoins || !mayBeBounded(j) {
		return
	}

	for _, c := range comparisons(j, slices.Concat(on, where())) {
		// A condition that reads the clock or calls a user's function gives no lasting bound.
		if !c.Of.Repeatable() {
			continue
		}
		// Right <= Left limits the times that a left row can match, and Right >= Left those of a
		// right row. An equality does both.
		if c.Op[0] != '>' {
			addBound(b.Binder, j.Left, lastTime(b.Binder, j.Right, c.Right, c.Left))
		}
		if c.Op[0] != '<' {
			addBound(b.Binder, j.Right, lastTime(b.Binder, j.Left, c.Left, c.Right))
		}
	}
}

// addBound lowers s.Until to last, which may be nil. A bound whose type differs from that of
// s.Until is ignored. That is safe, because each bound is valid on its own, and a further one only
// lets rows be dropped sooner.
func addBound(b *bind.Binder, s *relation.Side, last *expr.Expr) {
	switch {
	case last == nil:
	case s.Until == nil:
		s.Until = last
	case s.Until.Type == last.Type && !expr.SameText(s.Until, last):
		s.Until = b.Apply(last.Pos, "LEAST", s.Until, last)
	}
}

// lastTime returns the greatest event time of a row of s for which own <= limit, or nil if the
// comparison does not limit that time. own is a value of that row, and limit is a value of the
// other side.
func lastTime(b *bind.Binder, s *relation.Side, own, limit *expr.Expr) *expr.Expr {
	if own.Type.IsInteger() && limit.Type.IsInteger() {
		return lastEpoch(b, s, own, expr.CastTo(limit, types.Of(types.BigInt)))
	}

	// The event time exceeds own by at most t.Lag.Upper, so it exceeds limit by no more than that.
	switch t := relation.TimingOf(own, s.Columns).ByValue(); {
	case !t.Known || !limit.Type.IsTimestamp():
		return nil
	case t.Lag.Upper != 0:
		return b.Place(limit.Pos, expr.Later(limit, t.Lag.Upper))
	}
	return expr.InMillis(limit)
}

// lastEpoch returns the greatest event time of a row of s for which own <= limit, or nil. own is
// the integer column from which the table computes its event time, perhaps plus or minus a
// constant.
func lastEpoch(b *bind.Binder, s *relation.Side, own, limit *expr.Expr) *expr.Expr {
	if own.Calls("+", "-") && len(own.Args) == 2 && own.Args[1].Constant() {
		inverse := map[string]string{"+": "-", "-": "+"}[own.Name]
		return lastTime(b, s, own.Args[0], b.Apply(limit.Pos, inverse, limit, own.Args[1]))
	}
	if own.Op != expr.Field {
		return nil
	}

	switch unit := epochUnit(s.Input, s.Used[own.Name].Value); unit {
	case 0:
		return nil
	case 1:
		return limit
	default:
		return b.Apply(limit.Pos, "*", limit, expr.IntLiteral(unit))
	}
}

// epochUnit returns n if the event time of each record of r is n times e, and otherwise 0. It
// recognizes TO_TIMESTAMP_LTZ(e, precision), where precision 3 or none means milliseconds, and 0
// means seconds.
func epochUnit(r *relation.Relation, e *expr.Expr) int {
	for ; r.Query != nil && r.Query.Group == nil; r = r.Query.Input {
		i := slices.IndexFunc(r.Columns, func(c relation.Column) bool { return expr.SameText(c.Read, e) })
		if i < 0 {
			return 0
		}
		e = r.Columns[i].Value
	}
	if r.Table == nil || r.Table.Time == nil {
		return 0
	}

	switch time := r.Table.Time; {
	case !time.Calls("TO_TIMESTAMP_LTZ") || !expr.SameText(time.Args[0], e):
	case len(time.Args) == 1, expr.SameText(time.Args[1], expr.IntLiteral(3)):
		return 1
	case expr.SameText(time.Args[1], expr.IntLiteral(0)):
		return 1000
	}
	return 0
}
