package joins

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// This file sorts the conditions of a join into three parts: equalities that become its key,
// comparisons of times that become its bounds, and the rest, which is tested for each pair.

// comparisons returns the conditions that compare a value of the left side with one of the right.
// They are sorted, so that their order in the query may change without a loss of state.
func comparisons(j *relation.Join, conditions []*expr.Expr) (all []relation.Comparison) {
	for _, e := range conditions {
		switch op := e.Operator(); {
		case expr.Mirrored[op] == "":
		case j.Left.Has(e.Args[0]) && j.Right.Has(e.Args[1]):
			all = append(all, relation.Comparison{Of: e, Left: e.Args[0], Right: e.Args[1], Op: expr.Mirrored[op]})
		case j.Left.Has(e.Args[1]) && j.Right.Has(e.Args[0]):
			all = append(all, relation.Comparison{Of: e, Left: e.Args[1], Right: e.Args[0], Op: op})
		}
	}
	slices.SortFunc(all, func(a, b relation.Comparison) int {
		return cmp.Or(cmp.Compare(a.Left.Text, b.Left.Text), cmp.Compare(a.Right.Text, b.Right.Text))
	})
	return all
}

// likeKeys returns the conditions of ON, in which each equality of the two sides matches NaN with
// NaN, as a key does. The result of a join thus does not depend on which equalities become its key.
func likeKeys(j *relation.Join, on []*expr.Expr) []*expr.Expr {
	ruled := slices.Clone(on)
	for _, c := range keyEqualities(j, on) {
		ruled[slices.Index(on, c.Of)] = expr.WithNaNRule(implied.NaNGreatest, c.Of)
	}
	return ruled
}

// matching holds the join keys that some conditions give, and the conditions that need no further
// test.
type matching struct {
	// left and right are the parts of the keys.
	left, right []*expr.Expr
	// ensured are the conditions that hold for every pair.
	ensured []*expr.Expr
	// respelled is true if a part has been converted by asText. It then differs from the key that
	// the right table's records have, so that table needs a new key.
	respelled bool
}

// asText returns a nested value as its JSON text, for use in a key. The value itself is not
// suitable, because a key with a null at any depth matches nothing.
func asText(e *expr.Expr) *expr.Expr {
	return expr.New(expr.Call, "JSON_STRING", types.Of(types.String), e)
}

func (m *matching) addKey(c relation.Comparison) {
	if c.Left.Type.IsNested() {
		c.Left, c.Right, m.respelled = asText(c.Left), asText(c.Right), true
	}
	m.left, m.right, m.ensured = append(m.left, c.Left), append(m.right, c.Right), append(m.ensured, c.Of)
}

// match sets the keys, the bounds and the filter of j, and reports whether the verb can run it. If
// the conditions lack the key or the time bounds that j.Kind needs, j becomes a regular join. A
// temporal join is refused instead, except that a lookup of the latest rows for a stream broadcasts
// its table.
//
// An inner join uses the conditions of WHERE only if ON is not enough, or gives an interval join no
// key. Otherwise an edit of WHERE would change the key of the join's state.
func match(b *clause.Builder, j *relation.Join, at syntax.Pos, on []*expr.Expr, where func() []*expr.Expr) bool {
	on = likeKeys(j, on)
	m := matchingOf(j, on)
	if j.Type == syntax.Inner && (m == nil || j.Kind == relation.Interval && m.left == nil) {
		m = matchingOf(j, slices.Concat(on, where()))
	}
	switch {
	case m == nil && j.Kind == relation.AsOf:
		b.Errorf(at, "FOR SYSTEM_TIME AS OF an event time needs the key of %s; compare each of (%s), unchanged, with =",
			j.Right.Alias, strings.Join(relation.NamesOf(j.Right.Input.Key), ", "))
		return false
	case m == nil && j.Kind == relation.Latest && j.Left.Input.Updating:
		b.Errorf(at, "a lookup for rows that change needs the key of %s; compare each of (%s), unchanged, with =, "+
			"or remove FOR SYSTEM_TIME", j.Right.Alias, strings.Join(relation.NamesOf(j.Right.Input.Key), ", "))
		return false
	case m == nil && j.Kind == relation.Latest:
		j.On, j.Broadcast = pairCondition(b.Binder, on), true
	case m == nil:
		byEqualities(b, j, at, on, where)
	case j.Between.Lower > j.Between.Upper:
		b.Errorf(at, "no pair can meet the time bounds of the join; put the earlier bound first")
		return false
	case j.Type == syntax.Inner:
		// An inner join can leave the remaining conditions to a filter after it. Any other join
		// must test them itself (j.On), because they decide which rows have a match.
		j.Filter = bind.AllTrue(b.Binder, without(on, m.ensured))
		joinKeys(b, j, at, m)
	default:
		j.On = pairCondition(b.Binder, without(on, m.ensured))
		joinKeys(b, j, at, m)
	}
	return true
}

// joinKeys sets the keys of both sides. Keys match by their text, and a ROW with a null matches
// nothing. A table on the right normally keeps the key that its records have, and the left key is
// built in the same form (relation.KeyForm).
//
// The right side gets a new key from its columns in three cases: it is a stream, its records' own
// key need not have the declared columns (relation.ForeignKey, as with change events), or asText
// has converted a part of the key.
func joinKeys(b *clause.Builder, j *relation.Join, at syntax.Pos, m *matching) {
	for i := range m.left {
		j.KeyParts = append(j.KeyParts, relation.Comparison{Left: m.left[i], Right: m.right[i], Op: "="})
	}
	j.Left.Key = b.Apply(at, "ROW", m.left...)
	switch form := j.Right.Input.KeyForm; {
	case j.Kind == relation.Interval, form == relation.ForeignKey, m.respelled:
		j.Right.Key = b.Apply(at, "ROW", m.right...)
	case form == relation.TextKey:
		j.Left.Key = expr.CastTo(m.left[0], types.Of(types.String))
	case form == relation.ObjectKey:
		j.Left.Key = objectOf(b, at, j.Right.Input.Key, m.left)
	}
}

// objectOf returns a key of the form relation.ObjectKey: a ROW whose members are named after parts,
// and have the given values. The whole key is null if one of the values is null, so that it matches
// nothing.
func objectOf(b *clause.Builder, at syntax.Pos, parts []relation.Column, values []*expr.Expr) *expr.Expr {
	var pairs []*expr.Expr
	var absent *expr.Expr
	names := relation.NamesOf(parts)
	for _, name := range slices.Sorted(slices.Values(names)) {
		value := values[slices.Index(names, name)]
		isNull := b.Apply(at, "IS NULL", value)
		if absent != nil {
			isNull = b.Apply(at, "OR", absent, isNull)
		}
		pairs, absent = append(pairs, expr.StringLiteral(name), value), isNull
	}
	return b.Apply(at, "IF", absent, expr.Null(), b.Apply(at, "NAMED_ROW", pairs...))
}

// matchingOf returns the keys that the conditions give for the kind of j, or nil if they are not
// enough for that kind. For an inner join of two tables, it swaps the sides if the conditions cover
// only the key of the left one. For a join that is regular already, the result is always nil, so
// that match passes it to byEqualities.
func matchingOf(j *relation.Join, conditions []*expr.Expr) *matching {
	switch j.Kind {
	case relation.Regular:
		return nil
	case relation.Interval:
		return byTime(j, conditions)
	}
	m := byKey(j, conditions)
	if m == nil && j.Kind == relation.Tables && j.Type == syntax.Inner {
		swapped := relation.Join{Left: j.Right, Right: j.Left}
		if m = byKey(&swapped, conditions); m != nil {
			j.Left, j.Right = j.Right, j.Left
		}
	}
	return m
}

// byKey returns the keys for a join that finds its right row by that table's unique key. It returns
// nil unless the conditions have an equality for each part of that key.
func byKey(j *relation.Join, conditions []*expr.Expr) *matching {
	if j.Right.Input.KeyForm == relation.PairKey { // no columns give the key of its records
		return nil
	}
	m, all := &matching{}, comparisons(j, conditions)
	for _, part := range j.Right.Input.Key {
		i := slices.IndexFunc(all, func(c relation.Comparison) bool {
			return c.Op == "=" && j.Right.Holds(expr.Unrefined(c.Right), part)
		})
		if i < 0 {
			return nil
		}

		// The right rows keep the keys that they have, so the left key must apply this rule.
		left := all[i].Left
		if all[i].Right.Calls(implied.NaNAsNull) {
			all[i].Left = expr.New(expr.Call, implied.NaNAsNull, left.Type, left)
		}

		// If a key column in milliseconds is compared with a Fine timestamp, it has been cast to
		// Fine, and Unrefined removes that cast. The join then looks the row up by milliseconds.
		// The condition is not ensured, and so is still tested for each pair.
		if key := expr.Unrefined(all[i].Right); key != all[i].Right { // the condition checks the further digits
			m.left, m.right = append(m.left, expr.InMillis(all[i].Left)), append(m.right, key)
		} else {
			m.addKey(all[i])
		}
	}
	return m
}

// needsInferredBounds reports whether j has time bounds only if inferred timings count: those that
// were derived through a step such as a union (eventtime.Timing.Inferred). Without those, j would
// be a regular join.
func needsInferredBounds(j *relation.Join, on []*expr.Expr, where func() []*expr.Expr) bool {
	trial := *j
	if j.Kind != relation.Interval || byTime(&trial, on) != nil {
		return false
	}
	if j.Type == syntax.Inner {
		on = slices.Concat(on, where())
	}
	if byTime(&trial, on) != nil {
		return false
	}

	trial.Infers = true
	return byTime(&trial, on) != nil
}

// mayFilterByTime reports whether j is a semi or an anti join of two streams with time bounds.
func mayFilterByTime(j *relation.Join, on []*expr.Expr) bool {
	trial := *j
	trial.Infers = true
	ofStreams := !j.Left.Input.Updating && !j.Right.Input.Updating
	return j.Filters() && ofStreams && byTime(&trial, on) != nil && trial.Between.Lower <= trial.Between.Upper
}

// byTime returns the keys for an interval join, or nil unless the conditions bound the distance of
// the two event times on both ends. It also sets j.Between and j.WindowEnd.
//
// For b.ts BETWEEN a.ts AND a.ts + INTERVAL '5' MINUTE, j.Between is 0 to 5 minutes. A compared
// column need not be the event time itself. Its timing tells how far apart the two event times can
// be if the columns are equal, and the operator of the comparison picks the ends that apply.
//
// j.WindowEnd becomes the option final_at of the join: a record is late once its window has closed.
// It needs an equality of two window bounds whose equal values mean the same instant (ClosesLike).
func byTime(j *relation.Join, conditions []*expr.Expr) *matching {
	m := &matching{}
	j.Between, j.WindowEnd = eventtime.Unbounded, nil
	// inWindow has the bounds that follow from equalities of window bounds alone.
	inWindow := eventtime.Unbounded
	for _, c := range comparisons(j, conditions) {
		if c.Op == "=" && !c.Left.Constant() && !c.Right.Constant() {
			m.addKey(c)
		}
		left, right := relation.TimingOf(c.Left, j.Left.Columns), relation.TimingOf(c.Right, j.Right.Columns)
		ofWindows := c.Op == "=" && left.ClosesLike(right)
		// A window bound in local time is shifted by the UTC offset of its zone, so ByValue widens
		// its timing to cover every such offset. That is not needed for an equality that matches
		// each window only with the same window of the other side.
		if c.Op != "=" || !left.PairsWindows(right) {
			left, right = left.ByValue(), right.ByValue()
		}
		// Timings that are only inferred count only if j.Infers allows them.
		if left.Known && right.Known && (j.Infers || !left.Inferred && !right.Inferred) {
			equal := eventtime.Span{Lower: right.Lag.Lower - left.Lag.Upper, Upper: right.Lag.Upper - left.Lag.Lower}
			j.Between.Narrow(opInMillis(c), equal)
			if ofWindows {
				inWindow.Narrow(c.Op, equal)
			}
		}
		if decidedByEventTime(c, left, right) {
			m.ensured = append(m.ensured, c.Of)
		}
	}
	// MaxShift is the longest interval that counts, and each side of a comparison may be shifted by
	// that much. A bound beyond twice MaxShift thus means that no condition has limited that end.
	if j.Between.Lower < -2*expr.MaxShift || j.Between.Upper > 2*expr.MaxShift {
		return nil
	}
	if j.Between == inWindow { // with a further bound, rows leave before their window closes
		j.WindowEnd = windowEnd(j, m)
	}
	return m
}

// opInMillis returns the comparison that follows from c for the milliseconds of its operands. Two
// Fine timestamps can differ within one millisecond, so < gives only <=.
func opInMillis(c relation.Comparison) string {
	if c.Left.Type.Fine && (c.Op == "<" || c.Op == ">") {
		return c.Op + "="
	}
	return c.Op
}

// decidedByEventTime reports whether c holds for all pairs within the bounds that follow from it.
func decidedByEventTime(c relation.Comparison, left, right eventtime.Timing) bool {
	return left.IsExact() && right.IsExact() && !c.Left.Type.Fine
}

// windowEnd returns the time at which the window of a row closes, for a join whose key has a window
// bound. It prefers the end of a window to its start, which several cumulative windows share. The
// expression is evaluated for a single row of either side, so it is a COALESCE over both sides. The
// result is nil without such a bound.
func windowEnd(j *relation.Join, m *matching) (end *expr.Expr) {
	var fromEnd int64
	for i := range m.left {
		left, right := relation.TimingOf(m.left[i], j.Left.Columns), relation.TimingOf(m.right[i], j.Right.Columns)
		if !left.ClosesLike(right) || end != nil && left.FromEnd <= fromEnd {
			continue
		}

		leftEnd, rightEnd := left.End(m.left[i]), right.End(m.right[i])
		end = expr.New(expr.Call, "COALESCE", leftEnd.Type, leftEnd, rightEnd)
		fromEnd = left.FromEnd
	}
	return end
}
