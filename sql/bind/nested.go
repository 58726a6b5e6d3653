package bind

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// Member returns a field of a ROW, or the member of a VARIANT that has exactly the given name.
func (b *Binder) Member(of *expr.Expr, name syntax.Name) *expr.Expr {
	if of.Has(expr.HasError) {
		return of
	}
	if of.Type.Kind == types.Variant {
		return b.Apply(name.Pos, "ITEM", of, expr.StringLiteral(name.Text))
	}
	if of.Type.Kind != types.Struct {
		return b.Fail(name.Pos, "a value of type %s has no field %s; declare it as ROW<...>, or use JSON_VALUE",
			of.Type, name.Text)
	}
	var names []string
	for _, m := range of.Type.Members() {
		names = append(names, m.Name)
	}
	if i := b.Find("field", name, names); i >= 0 {
		return b.Apply(name.Pos, "ITEM", of, expr.StringLiteral(names[i]))
	}
	return expr.Invalid()
}

// Row checks ROW(...) in a script, and returns a NAMED_ROW whose fields are EXPR$0, EXPR$1 and so
// on. The name ROW is not kept, because in a canonical text that call builds the key of a record.
func (b *Binder) Row(names Resolver, e *syntax.Expr) *expr.Expr {
	var args []*expr.Expr
	for i, arg := range e.Args {
		args = append(args, expr.StringLiteral(fmt.Sprint(Unnamed, i)), b.Bind(names, arg))
	}
	return b.Apply(e.Pos, "NAMED_ROW", args...)
}

// equalFields checks = or IN between rows that are all written as lists, such as (a, b) = (1, 2).
// That becomes a = 1 AND b = 2, so a comparison with a null field is never true. It returns nil for
// other operands.
func (b *Binder) equalFields(names Resolver, e *syntax.Expr) *expr.Expr {
	isOther := func(arg *syntax.Expr) bool { return !syntax.IsList(arg) }
	if slices.ContainsFunc(e.Args, isOther) {
		return nil
	}

	var matches []*expr.Expr
	left := e.Args[0].Args
	for _, right := range e.Args[1:] {
		if len(right.Args) != len(left) {
			return b.Fail(right.Pos, "this row has %d fields, expected %d", len(right.Args), len(left))
		}

		var equalities []*expr.Expr
		for _, equality := range syntax.SplitAnd(syntax.CallAt(e.Pos, "=", e.Args[0], right)) {
			equalities = append(equalities, b.Bind(names, equality))
		}
		match := b.combine(e.Pos, "AND", equalities)
		if match.Has(expr.HasError) {
			return match
		}
		matches = append(matches, match)
	}
	return b.combine(e.Pos, "OR", matches)
}

// combine applies an associative operator to one or more operands. The result is a balanced tree.
func (b *Binder) combine(at syntax.Pos, operator string, operands []*expr.Expr) *expr.Expr {
	half := len(operands) / 2
	if half == 0 {
		return operands[0]
	}
	first, second := b.combine(at, operator, operands[:half]), b.combine(at, operator, operands[half:])
	return b.Place(at, b.Apply(at, operator, first, second))
}

// Sortable returns a scalar that sorts as e does.
func (b *Binder) Sortable(at syntax.Pos, e *expr.Expr) *expr.Expr {
	e = WithDoubles(e)
	if e.Type.IsComposite() {
		return b.Apply(at, "SORT_KEY", e)
	}
	return e
}

// formatsNestedInstant reports whether a valid cast makes one string of a nested value with a
// TIMESTAMP_LTZ. That string would show the time in UTC, so the caller refuses the cast if the
// session has a time zone.
func formatsNestedInstant(from, to types.Type) bool {
	if !from.IsNested() {
		return false
	}
	// The whole value becomes one string, and has an instant among its members or as the key of a
	// map.
	if !to.IsNested() && (from.Holds(types.TimestampLTZ) || from.Key().Kind == types.TimestampLTZ) {
		return true
	}

	targets := to.Members()
	for i, m := range from.Members() {
		if targets != nil {
			to = targets[i].Type
		}
		if formatsNestedInstant(m.Type, to) {
			return true
		}
	}
	return false
}

// comparesArgument reports whether a call with count arguments tests argument i for equality.
func comparesArgument(name string, i, count int) bool {
	// The arguments are the operand, pairs of a WHEN value and its result, and the ELSE result.
	if name == "CASE OF" {
		return i == 0 || i%2 == 1 && i < count-1
	}
	return slices.Contains([]string{"=", "<>", "IN", "IS DISTINCT FROM", "NULLIF", "ITEM"}, name)
}

// distorts reports whether a cast of a nested value, made for a comparison, would give another
// result than comparing its members as scalars. Such a cast rounds a decimal to a smaller scale,
// and turns a local time into an instant without the session's zone.
func (b *Binder) distorts(from, to types.Type) bool {
	if !from.IsNested() {
		return to.Kind == types.Decimal && to.Scale < from.Scale ||
			b.Zone != "" && to.Kind == types.TimestampLTZ && from.Kind != to.Kind
	}

	keeps := func(x, y types.Member) bool { return !b.distorts(x.Type, y.Type) }
	return b.distorts(from.Key(), to.Key()) || !slices.EqualFunc(from.Members(), to.Members(), keeps)
}
