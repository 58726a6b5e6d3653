package check

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// nullSafe is the comparison.op of IS NOT DISTINCT FROM.
const nullSafe = "IS NOT DISTINCT FROM"

// Filters reports whether the result has only rows of the left side.
func (j *Join) Filters() bool { return j.Type == syntax.Semi || j.Type == syntax.Anti }

// keyEqualities returns the conditions that can be parts of the key of a regular join, sorted.
func keyEqualities(j *Join, conditions []*Expr) (all []comparison) {
	for _, e := range conditions {
		plain, op := e, "="
		if e.Op == Call && e.Name == "NOT" && e.Args[0].Op == Call && e.Args[0].Name == "IS DISTINCT FROM" {
			plain, op = newExpr(Call, "=", e.Type, e.Args[0].Args...), nullSafe
		}
		for _, c := range comparisons(j, []*Expr{plain}) {
			if c.op == "=" && !c.left.Constant() && !c.right.Constant() {
				all = append(all, comparison{e, c.left, c.right, op})
			}
		}
	}
	slices.SortFunc(all, func(a, b comparison) int {
		return slices.Compare([]string{a.left.Text, a.right.Text, a.op}, []string{b.left.Text, b.right.Text, b.op})
	})
	return all
}

// byEqualities makes j a regular join on its equalities. Without one, a table is broadcast, and
// other rows meet in one subtask. An inner join uses WHERE only if ON has no equality, so that WHERE
// may change.
func byEqualities(j *Join, b *binder, at syntax.Pos, on []*Expr, where func() []*Expr) {
	j.Kind, j.Between, j.equal = Regular, Span{}, keyEqualities(j, on)
	if j.equal == nil && j.Type == syntax.Inner {
		j.equal = keyEqualities(j, where())
	}
	var m matching
	for _, c := range j.equal {
		if c.op == nullSafe { // a key with a null part matches nothing
			common, _ := types.Common(c.left.Type, c.right.Type)
			m.left, m.right = append(m.left, b.apply(at, "IS NULL", c.left)), append(m.right, b.apply(at, "IS NULL", c.right))
			c.left, c.right = neverNull(b, c.left, common), neverNull(b, c.right, common)
		}
		m.addKey(c)
	}
	j.Left.Key, j.Right.Key = b.apply(at, "ROW", m.left...), b.apply(at, "ROW", m.right...)
	j.On = pairCondition(b, without(on, m.ensured))
	j.Broadcast = j.equal == nil && j.Type != syntax.Full && !j.Right.Grows()
}

// neverNull returns a part of a key with a constant in place of null. Both sides compare as common.
func neverNull(b *binder, e *Expr, common types.Type) *Expr {
	if common.IsNumber() {
		zero := newExpr(Literal, "0", types.Of(types.Int))
		if e.Type.Kind == types.Decimal { // room for an INT could cost places
			zero = cast(zero, e.Type)
		}
		return b.apply(e.Pos, "COALESCE", e, zero)
	}
	if common.Kind == types.Bytes { // a cast would merge the values that are not UTF-8
		return b.apply(e.Pos, "COALESCE", b.apply(e.Pos, "HEX", e), stringLiteral(""))
	}
	return b.apply(e.Pos, "COALESCE", cast(cast(e, common), types.Of(types.String)), stringLiteral(""))
}

func without(conditions, ensured []*Expr) []*Expr {
	return slices.DeleteFunc(slices.Clone(conditions), func(e *Expr) bool { return slices.Contains(ensured, e) })
}

// pairCondition returns Join.On. It sorts the conditions, so that their order in the query may
// change. Those that can fail keep their order and come last, because another may guard them.
func pairCondition(b *binder, conditions []*Expr) *Expr {
	safe := slices.DeleteFunc(slices.Clone(conditions), mayFail)
	slices.SortFunc(safe, func(a, b *Expr) int { return cmp.Compare(a.Text, b.Text) })
	return allTrue(b, slices.Concat(safe, without(conditions, safe)))
}

// mayFail is false if e only compares fields and constants.
func mayFail(e *Expr) bool {
	if e.ComparesTextWithNumber() {
		return true
	}

	compares := mirrored[e.Name] != "" || slices.Contains([]string{"<>", "NOT", "AND", "OR", "IN", "IS NULL"}, e.Name)
	return e.Op != Field && e.Op != Literal && (!compares || slices.ContainsFunc(e.Args, mayFail))
}

// allTrue returns a condition that is never null, or nil without conditions.
func allTrue(b *binder, conditions []*Expr) (all *Expr) {
	for _, e := range conditions {
		next := b.apply(e.Pos, "IS TRUE", e)
		if all != nil {
			next = b.apply(e.Pos, "AND", all, next)
		}
		all = next
	}
	return all
}

// regularFacts changes f, which describes the left side, to describe the result of a regular join.
// As in Flink, no column of that result is an event time.
func regularFacts(j *Join, f Facts) Facts {
	l, r := j.Left.Input, j.Right.Input
	for _, side := range []*Side{j.Left, j.Right} {
		side.beforeJoin = slices.Clone(side.columns)
		for i := range side.columns {
			side.columns[i].timing = timing{}
		}
	}
	f.Updating = l.Updating || r.Updating || j.Type != syntax.Inner && j.Type != syntax.Semi
	f.loadable, f.Grows = false, j.Left.Grows() || j.Right.Grows() && !j.Filters()
	if j.OnArrival && (f.Updating || j.Filters()) { // the verb's table is in no order of time
		f.Timed = false
	}
	if f.Updating {
		f.Key, f.keyForm = uniqueKey(j), pairKey
	}
	return f
}

// Grows reports whether the side gets a further row for each record of a stream.
func (s *Side) Grows() bool { return s.Input.grows() }

// naturalColumns returns the names that both sides have, in the order of the left side.
func naturalColumns(at syntax.Pos, left, right *scope) (names []syntax.Name) {
	for _, c := range left.of(syntax.Name{}) {
		if name := (syntax.Name{Pos: at, Text: c.Name}); matches(name, right.names) != nil {
			names = append(names, name)
		}
	}
	return names
}

// OfSides returns e, which reads the carried fields, as the verb join sees them.
func (j *Join) OfSides(e *Expr) *Expr {
	name, args := e.Name, make([]*Expr, len(e.Args))
	if e.Op == Field && j.Left.has(e) {
		name = "left." + name
	} else if e.Op == Field {
		name = "right." + name
	}
	for i, arg := range e.Args {
		args[i] = j.OfSides(arg)
	}
	result := newExpr(e.Op, name, e.Type, args...)
	result.Pos = e.Pos
	return result
}
