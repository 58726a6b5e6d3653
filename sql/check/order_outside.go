package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A query can have a rank such as ROW_NUMBER, and also an ORDER BY of its own. Those are two steps,
// so the parser has wrapped the query in another one that only sorts (syntax.Select.SortsRanked).
// The ORDER BY may still read columns that the inner query does not select, and this file passes
// them on.

// sortOutside checks such a wrapped query. The inner query also selects the values that only ORDER
// BY reads, and the result leaves them out.
func sortOutside(c *checker, name string, s *syntax.Select) *relation.Relation {
	written := s.From.Query
	inner := *written
	inner.Items = slices.Clone(written.Items)
	outer := syntax.Rewriter(func(e *syntax.Expr) *syntax.Expr {
		if !needsInput(e, written) {
			return nil
		}
		alias := syntax.Name{Pos: e.Pos, Text: fmt.Sprint(bind.DerivedMark, "_sort", len(inner.Items)-len(written.Items))}
		inner.Items = append(inner.Items, syntax.Item{Expr: e, Alias: alias})
		return &syntax.Expr{Kind: syntax.Column, Pos: e.Pos, Name: alias}
	}).Select(s)

	outer.SortsRanked = false
	added := len(inner.Items) - len(written.Items)
	if added == 0 {
		return c.block(name, outer)
	}
	if written.Distinct {
		c.Errorf(s.Order.Pos, "with DISTINCT and a rank, ORDER BY takes only the names of the SELECT list")
		return nil
	}

	outer.From = &syntax.From{Query: &inner}
	r := c.block(name, outer)
	if r == nil {
		return nil
	}
	r.Columns = r.Columns[:len(r.Columns)-added]
	for _, key := range s.Order.By {
		if key.Expr.Kind == syntax.Literal && key.Expr.Type.IsInteger() {
			// A position such as ORDER BY 3 was accepted even if it names one of the added columns.
			// Check it again without them, only for the error.
			c.AtPosition(key.Expr, r.Columns, "ORDER BY")
		}
	}
	return r
}

// needsInput reports whether only the inner query s can compute e, a part of ORDER BY. That is so
// for an aggregate, a subquery over an array, and a name that no item of s can have. A generated
// name such as EXPR$1 always refers to an item.
func needsInput(e *syntax.Expr, s *syntax.Select) bool {
	if !syntax.IsColumnName(e) {
		return isGroupAggregate(e) || e.Kind == syntax.ArrayQuery
	}

	// In a.b, the first name is either a table of FROM, or a selected ROW with the field b.
	first := e.Name
	if e.Table.Text != "" {
		first = e.Table
	}
	return !strings.HasPrefix(strings.ToUpper(first.Text), bind.Unnamed) &&
		!slices.ContainsFunc(s.Items, func(item syntax.Item) bool { return mayHaveName(item, first) })
}

// mayHaveName reports whether a column of an item may have the given name. The item is not checked
// yet, so without an alias any * and any name within its expression count.
func mayHaveName(item syntax.Item, name syntax.Name) bool {
	if item.Alias.Text != "" {
		return syntax.MatchNames(name, []string{item.Alias.Text}) != nil
	}

	e := item.Expr
	if syntax.IsWindowFunction(e) || isGroupAggregate(e) {
		return false
	}
	return e.Contains(func(part *syntax.Expr) bool {
		return part.Kind == syntax.Star || strings.EqualFold(part.Name.Text, name.Text)
	})
}

// withOrderInFrom prepares a subquery for subquery.read, which takes the clauses apart and never
// calls sortOutside. The result lacks SortsRanked. If ORDER BY has an aggregate, only sortOutside
// can check it, so the whole query moves into the FROM of a SELECT *.
func withOrderInFrom(s syntax.Select) syntax.Select {
	if s.SortsRanked && s.Contains(isGroupAggregate) {
		return *syntax.SelectAll(s.Pos, &syntax.From{Query: &s})
	}
	s.SortsRanked = false
	return s
}
