package check

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A correlated subquery reads a column of the query around it, as in (SELECT MAX(price) FROM bids b
// WHERE b.item = i.id). A job cannot run it once for each outer row. It computes the subquery for
// all values of b.item at once, with a GROUP BY, and joins the results. This file makes that
// rewrite. An equality such as b.item = i.id is called a link.

// correlation has the rows of a subquery for all rows of the enclosing query at once. To get the
// result for one enclosing row, filter the input by the conditions, and compute the values.
type correlation struct {
	at syntax.Pos
	// in is that input, and table identifies the references to its columns. A derivedTable collects
	// the SELECT list of a generated query: add selects an expression, and returns a reference to it.
	in    *clause.Input
	table *derivedTable
	// conditions come from WHERE, and values are the SELECT list. Both may read the columns of
	// table and of the enclosing input.
	conditions, values []*syntax.Expr
	// lookup is set if in is a table with FOR SYSTEM_TIME AS OF; see subquery_lookup.go.
	lookup *lookedUp
}

func (r correlation) where(conditions ...*syntax.Expr) correlation {
	r.conditions = slices.Concat(r.conditions, conditions)
	return r
}

func (r correlation) isOuter(e *syntax.Expr) bool { return syntax.IsColumnName(e) && !r.table.has(e) }

// link is an equality between a value of the subquery's rows and one of the enclosing row.
type link struct {
	inner, outer *syntax.Expr
	// nullsMatch is true for IS NOT DISTINCT FROM.
	nullsMatch bool
	// nanRule is the syntax.Expr.NaNRule of the equality.
	nanRule string
}

// condition returns the equality, with column in place of inner.
func (l link) condition(column *syntax.Expr) *syntax.Expr {
	if l.nullsMatch {
		return syntax.CallAt(column.Pos, "NOT", syntax.CallAt(column.Pos, "IS DISTINCT FROM", l.outer, column))
	}
	equality := syntax.CallAt(column.Pos, "=", l.outer, column)
	equality.NaNRule = l.nanRule
	return equality
}

// notMatchingNaN returns a condition of the subquery's WHERE that reads the enclosing query. An equality
// may become the key of a join, in which NaN equals NaN. So its outer operand gives null for NaN, which
// drops a row as the false comparison does.
func (s *subquery) notMatchingNaN(e *syntax.Expr, isOuter func(*syntax.Expr) bool) *syntax.Expr {
	if !syntax.IsCallOf(e, "=") {
		return e
	}
	isOwn := func(e *syntax.Expr) bool { return syntax.IsColumnName(e) && !isOuter(e) }
	for i, outer := range e.Args {
		if e.Args[1-i].Contains(isOwn) && !outer.Contains(isOwn) && s.outer.in.Names.Try(outer).Type.Kind == types.Double {
			ruled := *e
			ruled.Args = slices.Clone(e.Args)
			ruled.Args[i] = s.call(implied.NaNAsNull, outer)
			return &ruled
		}
	}
	return e
}

func (s *subquery) bothScopes(rows correlation) *clause.Scope {
	return clause.ScopeOf(slices.Concat(s.outer.in.Names.Columns, rows.in.Names.Columns))
}

// comparedAs returns inner with the conversion that a comparison with outer applies. Values that are
// equal in the comparison then form one group.
func (s *subquery) comparedAs(rows correlation, inner, outer *syntax.Expr) *syntax.Expr {
	names := s.bothScopes(rows)
	compared := names.Try(s.call("=", inner, outer))
	if compared.Has(expr.HasError) || compared.Args[0].Type == names.Try(inner).Type {
		return inner
	}
	return &syntax.Expr{
		Kind: syntax.Cast, Pos: inner.Pos, Text: implied.Cast, Type: compared.Args[0].Type, Args: []*syntax.Expr{inner},
	}
}

// links splits the conditions of rows into links and others. An equality is a link if one operand
// reads the subquery's columns and no enclosing ones, and the other operand reads none of the
// subquery's.
func (s *subquery) links(rows correlation) (links []link, others []*syntax.Expr) {
	separated := func(inner, outer *syntax.Expr) bool {
		return inner.Contains(rows.table.has) && !inner.Contains(rows.isOuter) && !outer.Contains(rows.table.has)
	}
	for _, e := range rows.conditions {
		args, nullsMatch := e.Args, syntax.IsCallOf(e, "NOT") && syntax.IsCallOf(e.Args[0], "IS DISTINCT FROM")
		if nullsMatch {
			args = args[0].Args
		}
		switch equality := nullsMatch || syntax.IsCallOf(e, "="); {
		case equality && separated(args[0], args[1]):
			links = append(links, link{s.comparedAs(rows, args[0], args[1]), args[1], nullsMatch, e.NaNRule})
		case equality && separated(args[1], args[0]):
			links = append(links, link{s.comparedAs(rows, args[1], args[0]), args[0], nullsMatch, e.NaNRule})
		default:
			others = append(others, e)
		}
	}
	return links, others
}

// isUnique reports whether the links fix the whole unique key of the subquery's rows, so that each
// enclosing row matches at most one of them.
func (s *subquery) isUnique(rows correlation) bool { return len(s.openParts(rows)) == 0 }

// openParts returns the parts of the unique key of rows that no link covers.
func (s *subquery) openParts(rows correlation) []relation.Column {
	links, _ := s.links(rows)
	var values []*expr.Expr
	for _, l := range links {
		values = append(values, rows.in.Names.Try(l.inner))
	}
	return (&relation.Side{Input: rows.in.Relation, Columns: rows.in.Names.Columns}).OpenParts(values)
}

// perOuterRow rewrites step, a query over rows, so that it applies separately to the rows that
// belong to each enclosing row. It adds the inner values of the links to GROUP BY or DISTINCT, and
// turns LIMIT into a ROW_NUMBER that is partitioned by them. role is a suffix for the names of the
// new steps, such as "-value". The result is empty after an error.
func (s *subquery) perOuterRow(role string, rows correlation, step *syntax.Select) correlation {
	if s.outer.failed() {
		return correlation{}
	}
	links, others := s.links(rows)
	in := rows.in
	// Grouping by the links is not enough if step reads an enclosing column, or if a condition that
	// is no link reads the subquery's rows.
	if step.Contains(rows.isOuter) || syntax.AllOf(others).Contains(rows.table.has) {
		in, links, step = s.withParameters(role, rows, step)
		if in == nil {
			s.outer.in = nil // marks the enclosing query as failed
			return correlation{}
		}
		others = nil
	}
	t := newDerivedTable(s.outer.c, in.Names)
	result := correlation{at: rows.at, table: t, conditions: others}
	var keys []*syntax.Expr
	for _, l := range links {
		keys, result.conditions = append(keys, l.inner), append(result.conditions, l.condition(t.add(l.inner)))
	}
	for _, item := range step.Items {
		result.values = append(result.values, t.add(item.Expr))
	}
	step.Items = t.list(rows.at)
	if step.Grouped {
		addGroupKeys(step, keys)
	}
	if o := step.Order; o != nil {
		number := syntax.CallAt(o.Pos, "ROW_NUMBER")
		number.Over = &syntax.Order{Pos: o.Pos, Partition: keys, By: o.By, Limit: syntax.NoLimit}
		step.Order = nil
		step.Qualify = syntax.CallAt(o.Pos, "<=", number, syntax.LiteralAt(o.Pos, types.Int, strconv.Itoa(o.Limit)))
		if o.Offset > 0 {
			place := func(n int) *syntax.Expr { return syntax.LiteralAt(o.Pos, types.BigInt, strconv.Itoa(o.Offset+n)) }
			step.Qualify = syntax.CallAt(o.Pos, "BETWEEN", number, place(1), place(o.Limit))
		} else if o.Limit == 0 { // a top-N needs N >= 1, so LIMIT 0 becomes WHERE FALSE
			step.Qualify, step.Where = nil, syntax.LiteralAt(o.Pos, types.Boolean, "FALSE")
		}
	}
	result.in = s.derive(role, t, *step, in)
	return result
}

// addGroupKeys adds keys to GROUP BY, and to each of its sets.
func addGroupKeys(s *syntax.Select, keys []*syntax.Expr) {
	s.GroupingSets = slices.Clone(s.GroupingSets)
	for _, key := range keys {
		for i, set := range s.GroupingSets {
			s.GroupingSets[i] = append(slices.Clip(set), len(s.GroupBy))
		}
		s.GroupBy = append(s.GroupBy, key)
	}
}

// withParameters handles a correlation that is more than links, such as y.price > x.price. It joins
// rows with the distinct values of the enclosing columns, here x.price. It returns that join or nil,
// a link for each of those columns, and step as a query over the join.
func (s *subquery) withParameters(
	role string, rows correlation, step *syntax.Select,
) (*clause.Input, []link, *syntax.Select) {
	o := s.outer
	// The values come from the enclosing input without its subqueries (base), unless this subquery
	// reads a column that only one of their joins has added. An input with those joins would feed
	// both sides of the next join, so each further subquery would double the number of changes.
	source := *o.base
	isJoined := func(e *syntax.Expr) bool { return rows.isOuter(e) && !o.base.Names.Knows(e) }
	if step.Contains(isJoined) || syntax.AllOf(rows.conditions).Contains(isJoined) {
		source = *o.in
	}
	t := newDerivedTable(o.c, source.Names)
	parameter := syntax.Rewriter(func(e *syntax.Expr) *syntax.Expr {
		if rows.isOuter(e) {
			return t.add(e)
		}
		return nil
	})
	rows.conditions, step = parameter.List(rows.conditions), parameter.Select(step)
	// These links have nullsMatch, so that an enclosing row with a null finds its result too.
	var links []link
	for _, item := range t.items {
		inner := syntax.ColumnAt(item.Expr.Pos, t.qualifier, item.Alias.Text)
		links = append(links, link{inner: inner, outer: item.Expr, nullsMatch: true})
	}
	source.Window = nil // the values must not wait for the end of a window
	values := s.derive(role+"-parameters", t, syntax.Select{Pos: rows.at, Distinct: true, Items: t.list(rows.at)}, &source)
	if o.failed() {
		return nil, nil, nil
	}
	pairs := o.joined(s.context(role), values, syntax.Inner, rows)
	// A value of x.price may expire while the step after the join still has its key. LeftIsParameters
	// makes package lower keep the value in the join for the TTL of that step.
	if pairs != nil {
		pairs.Join.LeftIsParameters = pairs.Join.Left.Input == values.Relation
	}
	return pairs, links, step
}
