package check

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// This file computes the value of a scalar subquery, EXISTS, IN, ANY or ALL. Each becomes a left
// join with an aggregate of the subquery's rows, and an expression over the joined columns. EXISTS,
// for example, becomes the test that MAX(1) is not null.

func (s *subquery) call(name string, args ...*syntax.Expr) *syntax.Expr {
	return syntax.CallAt(s.expr.Pos, name, args...)
}

func (s *subquery) null() *syntax.Expr { return syntax.LiteralAt(s.expr.Pos, types.Null, "NULL") }

// value adds the joins that the result of s needs, and returns the expression for that result.
// If s.present is set, the subquery's single row is joined already.
func (s *subquery) value() *syntax.Expr {
	switch kind := s.expr.Text; {
	case s.present != nil && kind == syntax.Scalar:
		if s.present.Text == "TRUE" {
			return s.rows.values[0]
		}
		return s.call("CASE", s.present, s.rows.values[0], s.null())
	case s.present != nil:
		return syntax.AllOf(append([]*syntax.Expr{s.present}, s.comparisons()...))
	case kind == syntax.Scalar:
		return s.scalar()
	case kind == syntax.Exists:
		return s.exists("-exists")
	}
	return s.anyRow()
}

// comparisons returns the conditions under which a row matches the operands.
func (s *subquery) comparisons() (all []*syntax.Expr) {
	for i, operand := range s.operands {
		all = append(all, s.compare(operand, s.rows.values[i]))
	}
	return all
}

// compare returns the comparison of IN, ANY or ALL for one value.
func (s *subquery) compare(operand, value *syntax.Expr) *syntax.Expr {
	e := s.call(s.expr.Text, operand, value)
	e.NaNRule = s.expr.NaNRule
	return e
}

// scalar returns the value of a scalar subquery. It also counts the rows, because a second one is
// an error, unless a unique key rules that out.
func (s *subquery) scalar() *syntax.Expr {
	value := s.rows.values[0]
	if s.isUnique(s.rows) {
		return s.joinValues("-value", s.rows, false, value)[0]
	}
	picked := s.anyOf(value)
	// No count is needed then. The row is still aggregated, because a direct join would make the
	// subquery's unique key a part of the key of the join's results.
	if s.selectsOneRow() {
		return s.aggregated("-value", s.rows, picked)[0]
	}
	count := s.call("COUNT", syntax.LiteralAt(s.expr.Pos, types.Int, "1"))
	results := s.aggregated("-value", s.rows, picked, count)
	// If the rows can change, the count can be 2 for a moment. Package lower refuses that in a job.
	if !s.outer.failed() {
		s.outer.in.Join.CountsChangingRows = !onlyGainsRows(s.rows.in.Relation)
	}
	return s.call("ONLY_ROW", results...)
}

// anyOf returns an aggregate that gives one of the values of the rows. That is MAX, or for a
// composite type, the first element of a list of the values.
func (s *subquery) anyOf(value *syntax.Expr) *syntax.Expr {
	if !s.bothScopes(s.rows).Try(value).Type.IsComposite() {
		return s.call("MAX", value)
	}

	one := syntax.LiteralAt(s.expr.Pos, types.Int, "1")
	list := s.call("ARRAY_AGG", value, one)
	// Over rows that can change, ARRAY_AGG needs an ORDER BY. This one sorts by the constant 1.
	list.Listing = &syntax.Listing{By: []syntax.Direction{{}}}
	return s.call("ITEM", list, one)
}

// selectsOneRow reports whether the subquery has at most one row for each enclosing row. That is so
// with LIMIT 1. It is also so if each part of the subquery's unique key is fixed, either by an
// equality with the enclosing query, or by an equality with a constant in WHERE.
func (s *subquery) selectsOneRow() bool {
	if order := s.expr.Query.Order; order != nil && order.Limit == 1 {
		return true
	}
	return !slices.ContainsFunc(s.openParts(s.rows), func(part relation.Column) bool {
		return !isFixed(s.outer.c.Binder, s.rows.in.Relation, part)
	})
}

// isFixed reports whether a WHERE equates a part of the unique key of r with a constant. The key
// of a GROUP BY has one part for each of its expressions, in the same order, unless it has grouping
// sets (Sets). Without a GROUP BY, the key comes from the input, whose WHERE counts too.
func isFixed(b *bind.Binder, r *relation.Relation, part relation.Column) bool {
	q := r.Query
	i := r.Key.Index(part)
	if q == nil || i < 0 {
		return false
	}
	fixed := fixedValues(b, q.Where)
	if g := q.Group; g != nil {
		return g.Sets == nil && !g.Key.Has(expr.HasError) &&
			slices.ContainsFunc(fixed, func(e *expr.Expr) bool { return expr.SameText(e, g.Key.Args[i]) })
	}
	in := relation.Side{Columns: q.Input.Columns}
	return slices.ContainsFunc(fixed, func(e *expr.Expr) bool { return in.Holds(e, part) }) || isFixed(b, q.Input, part)
}

// fixedValues returns the values that a condition, which may be nil, equates with constants.
func fixedValues(b *bind.Binder, condition *expr.Expr) (values []*expr.Expr) {
	if condition == nil {
		return nil
	}
	for _, e := range b.Conjuncts(condition) {
		if e.Op != expr.Call || e.Name != "=" {
			continue
		}
		if i := slices.IndexFunc(e.Args, (*expr.Expr).Constant); i >= 0 {
			values = append(values, e.Args[1-i])
		}
	}
	return values
}

// onlyGainsRows reports whether no row of r ever changes or leaves, as with DISTINCT over a stream.
func onlyGainsRows(r *relation.Relation) bool {
	switch q := r.Query; {
	case !r.Updating:
		return true
	case q == nil, q.Having != nil:
		return false
	// A column of a group that is neither constant nor in the key (FromKey is nil) may be an
	// aggregate, which changes with each further row.
	case q.Group != nil && slices.ContainsFunc(r.Columns, func(c relation.Column) bool { return c.FromKey == nil }):
		return false
	}
	return onlyGainsRows(r.Query.Input)
}

// exists adds a join, and returns an expression that is true if a row of the subquery meets the
// conditions. It uses MAX(1), which unlike a count does not change with each row. role is a suffix
// for the names of the new steps.
func (s *subquery) exists(role string, conditions ...*syntax.Expr) *syntax.Expr {
	one := s.call("MAX", syntax.LiteralAt(s.expr.Pos, types.Int, "1"))
	return s.call("NOT", s.call("IS NULL", s.aggregated(role, s.rows.where(conditions...), one)[0]))
}

// anyRow returns the expression for IN or ANY. As SQL demands, it is true if a row matches the
// operands. Otherwise it is null if the comparison with some row is null, and else false.
func (s *subquery) anyRow() *syntax.Expr {
	result := func(found, unknown *syntax.Expr) *syntax.Expr {
		return s.call("OR", s.call("IS TRUE", found), s.call("AND", s.call("IS TRUE", unknown), s.null()))
	}
	if len(s.operands) > 1 {
		return result(s.exists("-exists", s.comparisons()...),
			s.exists("-nulls", s.call("IS NULL", syntax.AllOf(s.comparisons()))))
	}
	op, operand, value := s.expr.Text, s.operands[0], s.rows.values[0]
	// nulls is null without rows, true if a value is null, and otherwise false.
	nulls := s.call("MAX", s.call("IS NULL", value))
	unknown := func(nulls *syntax.Expr) *syntax.Expr {
		return s.call("OR", nulls, s.call("AND", s.call("NOT", nulls), s.call("IS NULL", operand)))
	}
	if op == "=" {
		return result(s.exists("-exists", s.comparisons()...), unknown(s.aggregated("-nulls", s.rows, nulls)[0]))
	}

	// MIN and MAX would order the strings as text, not as numbers. An implicit cast is no way out,
	// because no numeric type holds exactly every number that a string can spell.
	names := s.bothScopes(s.rows)
	if names.Try(value).Type.Kind == types.String && names.Try(operand).Type.IsNumber() {
		s.outer.c.Unsupported(s.expr.Pos, "comparing a number with ANY or ALL of some strings",
			"convert the column of the subquery with CAST")
	}

	results := s.aggregated("-range", s.rows, append([]*syntax.Expr{nulls}, s.extremes(value, operand)...)...)
	found := s.compare(operand, results[1])
	if len(results) > 2 {
		found = s.call("OR", found, s.compare(operand, results[2]))
	}
	return result(found, unknown(results[0]))
}

// extremes returns the aggregates that decide an inequality with ANY. It holds for some row if it
// holds for the greatest or the least value, and <> needs both.
//
// NaN is the greatest value. x < ANY must look past it, because x < NaN is false. With the rule
// NaNHolds, a NaN decides the result instead, so x > ANY needs the greatest value too.
func (s *subquery) extremes(value, operand *syntax.Expr) []*syntax.Expr {
	value = s.comparedAs(s.rows, value, operand)
	greatest, least := s.call("MAX", value), s.call("MIN", value)
	isDouble := s.bothScopes(s.rows).Try(value).Type.Kind == types.Double
	switch op, nanHolds := s.expr.Text, s.expr.NaNRule == implied.NaNHolds; {
	case op == "<>":
		return []*syntax.Expr{greatest, least}
	case op[0] == '>' && isDouble && nanHolds:
		return []*syntax.Expr{least, greatest}
	case op[0] == '>':
		return []*syntax.Expr{least}
	case isDouble && !nanHolds:
		return []*syntax.Expr{s.call("MAX", s.call(implied.NaNAsNull, value))}
	}
	return []*syntax.Expr{greatest}
}

// aggregated joins the aggregates in calls over rows, and returns the expression for each. The left
// join gives null for an enclosing row without a group, so a count is converted to 0.
func (s *subquery) aggregated(role string, rows correlation, calls ...*syntax.Expr) []*syntax.Expr {
	results := s.joinValues(role, rows, true, calls...)
	for i, e := range calls {
		if isCount(e) {
			results[i] = s.call("COALESCE", results[i], syntax.LiteralAt(e.Pos, types.Int, "0"))
		}
	}
	return results
}

func isCount(e *syntax.Expr) bool { return isGroupAggregate(e) && strings.Contains(e.Text, "COUNT") }

func isCountingSubquery(e *syntax.Expr) bool {
	return syntax.IsSubquery(e) && e.Text == syntax.Scalar && e.Query.Contains(isCount)
}

// nullAtZero returns the rewriter that turns x / d into x / NULLIF(d, 0), and likewise for a
// remainder, if counts is true for some part of d. A row can reach the join before its count does,
// even a count that includes the row. The divisor is then zero for a moment, which must not stop
// the job.
func nullAtZero(counts func(*syntax.Expr) bool) syntax.Rewriter {
	return func(e *syntax.Expr) *syntax.Expr {
		divides := syntax.IsCallOf(e, "/") || syntax.IsCallOf(e, "%") || syntax.IsCallOf(e, "MOD")
		if !divides || len(e.Args) != 2 || !e.Args[1].Contains(counts) {
			return nil
		}
		guarded := *e
		guarded.Args = nullAtZero(counts).List(e.Args)
		guarded.Args[1] = syntax.CallAt(e.Pos, "NULLIF", guarded.Args[1], syntax.LiteralAt(e.Pos, types.Int, "0"))
		return &guarded
	}
}

// joinValues joins the values of the only row or group of rows, and returns a column for each.
// grouped is true if the values are aggregates of the rows. It is false if they are read from the
// row itself, which requires that each enclosing row has at most one.
func (s *subquery) joinValues(role string, rows correlation, grouped bool, values ...*syntax.Expr) []*syntax.Expr {
	step := &syntax.Select{Pos: s.expr.Pos, Grouped: grouped}
	for _, e := range values {
		step.Items = append(step.Items, syntax.Item{Expr: e})
	}
	rows = s.perOuterRow(role, rows, step)
	s.outer.join(syntax.Left, rows)
	if s.outer.failed() {
		return values
	}
	return rows.values
}
