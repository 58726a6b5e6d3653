package joins

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// nullSafe is the Comparison.Op of IS NOT DISTINCT FROM.
const nullSafe = "IS NOT DISTINCT FROM"

// keyEqualities returns the conditions that can be parts of the key of a regular join, sorted.
// Those are = and IS NOT DISTINCT FROM between a value of each side, of which neither is constant.
func keyEqualities(j *relation.Join, conditions []*expr.Expr) (all []relation.Comparison) {
	for _, e := range conditions {
		plain, op := e, "="
		if e.Op == expr.Call && e.Name == "NOT" && e.Args[0].Op == expr.Call && e.Args[0].Name == "IS DISTINCT FROM" {
			plain, op = expr.New(expr.Call, "=", e.Type, e.Args[0].Args...), nullSafe
		}
		for _, c := range comparisons(j, []*expr.Expr{plain}) {
			if c.Op == "=" && !c.Left.Constant() && !c.Right.Constant() {
				all = append(all, relation.Comparison{Of: e, Left: c.Left, Right: c.Right, Op: op})
			}
		}
	}
	slices.SortFunc(all, func(a, b relation.Comparison) int {
		return slices.Compare([]string{a.Left.Text, a.Right.Text, a.Op}, []string{b.Left.Text, b.Right.Text, b.Op})
	})
	return all
}

// equalitiesInOr returns the keyEqualities that the conditions imply, including those that each
// operand of an OR repeats. (a.id = b.id AND x) OR (a.id = b.id AND y) gives a.id = b.id. The
// search ends at a condition that can fail, because a key from that or a later condition would keep
// some pairs from being evaluated, and so hide the errors that they raise.
func equalitiesInOr(j *relation.Join, conditions []*expr.Expr) (all []relation.Comparison) {
	for _, e := range conditions {
		if e.CanFail() {
			break
		}
		all = append(all, impliedEqualities(j, e)...)
	}
	return all
}

// impliedEqualities returns the keyEqualities that hold whenever e is true.
func impliedEqualities(j *relation.Join, e *expr.Expr) []relation.Comparison {
	if e.Calls("AND", "IS TRUE") {
		return equalitiesInOr(j, expr.OperandsOfAnd(e))
	}
	if !e.Calls("OR") {
		return keyEqualities(j, []*expr.Expr{e})
	}

	shared := impliedEqualities(j, e.Args[0])
	for _, operand := range e.Args[1:] {
		others := impliedEqualities(j, operand)
		shared = slices.DeleteFunc(shared, func(c relation.Comparison) bool {
			return !slices.ContainsFunc(others, func(other relation.Comparison) bool {
				return c.Op == other.Op && expr.SameText(c.Left, other.Left) && expr.SameText(c.Right, other.Right)
			})
		})
	}
	return shared
}

// byEqualities makes j a regular join whose key consists of its equalities. An inner join takes
// them from WHERE only if ON has none, so that an edit of WHERE does not change the key of its
// state.
//
// Without any equality, all rows have one key and meet in one subtask. If the right side is a table
// that does not grow with a stream, it is broadcast instead. A full join cannot do that: it emits
// the right rows that match nothing, and no subtask would see all left rows to tell which those are.
func byEqualities(b *clause.Builder, j *relation.Join, at syntax.Pos, on []*expr.Expr, where func() []*expr.Expr) {
	j.Kind, j.Between, j.Equal = relation.Regular, eventtime.Span{}, keyEqualities(j, on)
	if j.Equal == nil && j.Type == syntax.Inner {
		j.Equal = keyEqualities(j, where())
	}
	// Only a query that runs once, and so restores no state, takes a key from an OR. For a job that is
	// already running, that key would differ from the one under which its state is stored. The join of
	// a job therefore keeps its key, and finds the matching rows through an index instead.
	if j.Equal == nil && b.RunsOnce {
		j.Equal = equalitiesInOr(j, on)
		if j.Equal == nil && j.Type == syntax.Inner {
			j.Equal = equalitiesInOr(j, where())
		}
	}
	var m matching
	for _, c := range j.Equal {
		// Here null must match null, but a key with a null part matches nothing. So the key gets two
		// parts: whether the value is null, and the value with a constant in place of null.
		if c.Op == nullSafe {
			common, _ := types.Common(c.Left.Type, c.Right.Type)
			m.left, m.right = append(m.left, b.Apply(at, "IS NULL", c.Left)), append(m.right, b.Apply(at, "IS NULL", c.Right))
			c.Left, c.Right = neverNull(b.Binder, c.Left, common), neverNull(b.Binder, c.Right, common)
		}
		m.addKey(c)
	}
	j.Left.Key, j.Right.Key = b.Apply(at, "ROW", m.left...), b.Apply(at, "ROW", m.right...)
	j.On = pairCondition(b.Binder, without(on, m.ensured))
	j.Broadcast = j.Equal == nil && j.Type != syntax.Full && !j.Right.Grows()
}

// neverNull returns the part e of a key with a constant in place of null, for IS NOT DISTINCT FROM.
// The caller adds a further part that tells a null from that constant. common is the type in which
// the two sides are compared.
func neverNull(b *bind.Binder, e *expr.Expr, common types.Type) *expr.Expr {
	if common.IsNumber() {
		zero := expr.New(expr.Literal, "0", types.Of(types.Int))
		// The common type of a DECIMAL and an INT needs room for all digits of the INT, and so may have
		// fewer decimal places than e. A zero of e's own type avoids that rounding.
		if e.Type.Kind == types.Decimal {
			zero = expr.CastTo(zero, e.Type)
		}
		return b.Apply(e.Pos, "COALESCE", e, zero)
	}
	if common.IsNested() { // a cast would merge ARRAY['a, b'] and ARRAY['a', 'b']
		return b.Apply(e.Pos, "COALESCE", asText(e), expr.StringLiteral(""))
	}
	if common.Kind == types.Bytes { // a cast would merge the values that are not UTF-8
		return b.Apply(e.Pos, "COALESCE", b.Apply(e.Pos, "HEX", e), expr.StringLiteral(""))
	}
	return b.Apply(e.Pos, "COALESCE", expr.CastTo(expr.CastTo(e, common), types.Of(types.String)), expr.StringLiteral(""))
}

func without(conditions, ensured []*expr.Expr) []*expr.Expr {
	return slices.DeleteFunc(slices.Clone(conditions), func(e *expr.Expr) bool { return slices.Contains(ensured, e) })
}

// pairCondition combines the conditions that the join checks for each pair of rows. It sorts them,
// so that reordering them in the query does not change the compiled join. Those that can fail keep
// their order and come last, because another condition may be there to prevent their error.
func pairCondition(b *bind.Binder, conditions []*expr.Expr) *expr.Expr {
	safe := slices.DeleteFunc(slices.Clone(conditions), expr.MayFail)
	slices.SortFunc(safe, func(a, b *expr.Expr) int { return cmp.Compare(a.Text, b.Text) })
	return bind.AllTrue(b, slices.Concat(safe, without(conditions, safe)))
}

// regularFacts changes f, which describes the left side, to describe the result of a regular join.
// As in Flink, no column of that result is an event time. Side.BeforeJoin keeps the removed timings
// for analysis.FinalWindows.
//
// relation.Facts defines the fields of f. Updating is true for a table and false for a stream. A
// semi or an anti join (j.Filters) only selects left rows, so its right side cannot make it grow.
func regularFacts(j *relation.Join, f relation.Facts) relation.Facts {
	l, r := j.Left.Input, j.Right.Input
	for _, side := range []*relation.Side{j.Left, j.Right} {
		side.BeforeJoin = slices.Clone(side.Columns)
		for i := range side.Columns {
			side.Columns[i].Timing = eventtime.Timing{}
		}
	}
	// Even over streams, an outer or an anti join takes a result back when a match arrives later.
	f.Updating = l.Updating || r.Updating || j.Type != syntax.Inner && j.Type != syntax.Semi
	f.Loadable, f.Grows = false, j.Left.Grows() || j.Right.Grows() && !j.Filters()
	// A join that does not wait for the watermark emits the changes of its result in no order of time.
	// That result then has no event time.
	if j.OnArrival && (f.Updating || j.Filters()) {
		f.Timed = false
	}
	if f.Updating {
		f.Key, f.KeyForm = uniqueKey(j), relation.PairKey
	}
	return f
}
