package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// With b.ts BETWEEN a.ts AND a.expires, a row of a matches no event time after a.expires, and a row of
// b none after b.ts. Only a late record needs a row for longer, so this needs weir.bounded_joins.

// mayBeBounded reports whether j is an inner join of two streams with event time.
func mayBeBounded(j *Join) bool {
	l, r := j.Left.Input, j.Right.Input
	return j.Type == syntax.Inner && !l.Updating && !r.Updating && l.Timed && r.Timed
}

// Bounded reports whether a side has Until.
func (j *Join) Bounded() bool { return j.Left.Until != nil || j.Right.Until != nil }

// findBounds sets Until of both sides of a regular join, if the script allows that.
func findBounds(j *Join, b *builder, on []*Expr, where func() []*Expr) {
	if !b.session.BoundedJoins || !mayBeBounded(j) {
		return
	}

	for _, c := range comparisons(j, slices.Concat(on, where())) {
		if !c.of.Repeatable() {
			continue
		}
		if c.op[0] != '>' {
			addBound(j.Left, b.binder, lastTime(j.Right, b.binder, c.right, c.left))
		}
		if c.op[0] != '<' {
			addBound(j.Right, b.binder, lastTime(j.Left, b.binder, c.left, c.right))
		}
	}
}

// addBound lowers s.Until to last, which may be nil. Any one bound is right, so it ignores a bound whose
// type differs from the first.
func addBound(s *Side, b *binder, last *Expr) {
	switch {
	case last == nil:
	case s.Until == nil:
		s.Until = last
	case s.Until.Type == last.Type && !sameText(s.Until, last):
		s.Until = b.apply(last.Pos, "LEAST", s.Until, last)
	}
}

// lastTime returns the greatest event time of a row of s for which own <= limit, or nil if it has none.
func lastTime(s *Side, b *binder, own, limit *Expr) *Expr {
	if own.Type.IsInteger() && limit.Type.IsInteger() {
		return lastEpoch(s, b, own, cast(limit, types.Of(types.BigInt)))
	}

	switch t := timingOf(own, s.columns).byValue(); {
	case !t.known || !limit.Type.IsTimestamp():
		return nil
	case t.lag.Upper != 0:
		return b.place(limit.Pos, later(limit, t.lag.Upper))
	}
	return limit
}

// lastEpoch is lastTime for the integer from which a table computes its event time.
func lastEpoch(s *Side, b *binder, own, limit *Expr) *Expr {
	if own.calls("+", "-") && len(own.Args) == 2 && own.Args[1].Constant() {
		inverse := map[string]string{"+": "-", "-": "+"}[own.Name]
		return lastTime(s, b, own.Args[0], b.apply(limit.Pos, inverse, limit, own.Args[1]))
	}
	if own.Op != Field {
		return nil
	}

	switch unit := epochUnit(s.Input, s.carried[own.Name].Value); unit {
	case 0:
		return nil
	case 1:
		return limit
	default:
		return b.apply(limit.Pos, "*", limit, intLiteral(unit))
	}
}

// epochUnit returns n if the event time of each record of r is n times e, and otherwise 0.
func epochUnit(r *Relation, e *Expr) int {
	for ; r.Query != nil && r.Query.Group == nil; r = r.Query.Input {
		i := slices.IndexFunc(r.Columns, func(c Column) bool { return sameText(c.read, e) })
		if i < 0 {
			return 0
		}
		e = r.Columns[i].Value
	}
	if r.Table == nil || r.Table.Time == nil {
		return 0
	}

	switch time := r.Table.Time; {
	case !time.calls("TO_TIMESTAMP_LTZ") || !sameText(time.Args[0], e):
	case len(time.Args) == 1, sameText(time.Args[1], intLiteral(3)):
		return 1
	case sameText(time.Args[1], intLiteral(0)):
		return 1000
	}
	return 0
}
