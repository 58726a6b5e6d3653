package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/groups"
	"github.com/weirstream/weir/sql/check/ranks"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// QUALIFY filters rows by the result of a window function, as in QUALIFY ROW_NUMBER() OVER (...) <=
// 3. This file rewrites such a query into two. The inner one also selects the values that the
// condition needs. The outer one applies the condition as its WHERE, and leaves those further
// columns out.
//
// A checked query has a Numbering if its rank still waits for a limit. ranks.LimitBy takes that
// limit from the condition, builds the top-N, and returns the rest of the condition.

// qualify checks a query whose QUALIFY limits a rank such as ROW_NUMBER, and so becomes a top-N.
// qualifyOver handles the other window functions. It returns nil after an error.
func (c *checker) qualify(name string, s *syntax.Select) *relation.Relation {
	inner := *s
	inner.Qualify, inner.Items = nil, slices.Clone(s.Items)
	condition := selectNumbers(s.Qualify, &inner)
	numbered := c.block(name, &inner)
	if numbered == nil {
		return nil
	}
	if numbered.Numbering == nil {
		c.Errorf(s.Qualify.Pos, "QUALIFY needs a function with OVER (...); use WHERE or HAVING for other conditions")
		return nil
	}

	selected := clause.NewScope("", numbered.Columns)
	if e := unselected(condition, selected, numbered.Numbering.From); e != nil {
		column := strings.TrimPrefix(e.Table.Text+"."+e.Name.Text, ".")
		c.Errorf(e.Pos, "QUALIFY with a row number or a rank reads only the names in the SELECT list; "+
			"select %s, and use the name that it has there", column)
		return nil
	}

	ranked, rest := ranks.LimitBy(c.Builder, numbered, selected, condition)
	if ranked == nil {
		return nil
	}
	r := c.SelectAll(ranked, "")
	// Drop the columns that were added to the inner query only for the condition.
	r.Columns = r.Columns[:len(r.Columns)-len(inner.Items)+len(s.Items)]
	c.Where(r, clause.NewScope("", ranked.Columns), rest, "QUALIFY")
	c.Project(r, ranked.Columns)
	return r
}

// unselected returns the first column in e that is in the query's FROM but not in its SELECT list,
// or nil.
func unselected(e *syntax.Expr, selected *clause.Scope, from bind.OuterNames) *syntax.Expr {
	if e.Kind == syntax.Column && from != nil && from.Knows(e) && !selected.Knows(e) {
		return e
	}
	for _, arg := range e.Args {
		if column := unselected(arg, selected, from); column != nil {
			return column
		}
	}
	return nil
}

// selectNumbers moves each rank of e, such as ROW_NUMBER, to the items of s. It returns e with the
// alias of the new item in its place.
func selectNumbers(e *syntax.Expr, s *syntax.Select) *syntax.Expr {
	if e.Over != nil {
		alias := syntax.Name{Pos: e.Pos, Text: bind.QualifyAlias}
		s.Items = append(s.Items, syntax.Item{Expr: e, Alias: alias})
		return &syntax.Expr{Kind: syntax.Column, Pos: e.Pos, Name: alias}
	}
	rewritten := *e
	rewritten.Args = nil
	for _, arg := range e.Args {
		rewritten.Args = append(rewritten.Args, selectNumbers(arg, s))
	}
	return &rewritten
}

// qualifyOver checks a query with QUALIFY that cannot become a top-N, for example because it has
// SUM() OVER or several window functions (ranks.NeedsOverVerb). An inner query computes the window
// functions and the other values that the condition reads.
func qualifyOver(c *checker, name string, s *syntax.Select) *relation.Relation {
	inner := *s
	inner.Qualify, inner.Distinct, inner.Items = nil, false, slices.Clone(s.Items)
	var aliases []string
	for _, item := range s.Items {
		aliases = append(aliases, item.Alias.Text)
	}
	condition := selectOperands(s.Qualify, &inner, aliases)
	rows := c.block(name, &inner)
	// The query as a whole is no top-N, but the inner one may have a rank that the verb over does not
	// compute, such as one that is not in the order of time. That rank still needs its limit.
	if rows != nil && rows.Numbering != nil {
		rows, condition = ranks.LimitBy(c.Builder, rows, clause.NewScope("", rows.Columns), condition)
	}
	if rows == nil {
		return nil
	}
	r := c.SelectAll(rows, "")
	r.Columns, r.Previously = r.Columns[:len(r.Columns)-len(inner.Items)+len(s.Items)], rows.Previously
	c.Where(r, clause.NewScope("", rows.Columns), condition, "QUALIFY")
	c.Project(r, rows.Columns)
	if !s.Distinct {
		return r
	}
	ttl, _ := c.Hints(s)
	return groups.DistinctOf(c.Builder, r, relation.Group{Pos: s.Pos, TTL: ttl})
}

// selectOperands moves the window functions, the aggregates, the window bounds such as TUMBLE_END
// and the input columns of e to the items of s. It returns e with the aliases of the new items in
// their place. aliases has one entry for each original item. A reference to one of those stays,
// because only the outer query can resolve it.
func selectOperands(e *syntax.Expr, s *syntax.Select, aliases []string) *syntax.Expr {
	isAlias := func(e *syntax.Expr) bool {
		return syntax.IsColumnName(e) && e.Table.Text == "" && syntax.MatchNames(e.Name, aliases) != nil
	}
	moves := (e.Kind == syntax.Column || e.Kind == syntax.ArrayQuery) && !e.Contains(isAlias) && !e.Mentions(isAlias)
	if e.Kind == syntax.Call {
		f := function.Find(e.Text)
		_, bound := syntax.WindowCall(e)
		moves = e.Frame != nil || bound != "" || f != nil && f.Aggregate != ""
	}
	if moves {
		alias := syntax.Name{Pos: e.Pos, Text: fmt.Sprint(bind.QualifyPrefix, len(s.Items)-len(aliases))}
		s.Items = append(s.Items, syntax.Item{Expr: e, Alias: alias})
		return &syntax.Expr{Kind: syntax.Column, Pos: e.Pos, Name: alias}
	}
	rewritten := *e
	rewritten.Args = nil
	for _, arg := range e.Args {
		rewritten.Args = append(rewritten.Args, selectOperands(arg, s, aliases))
	}
	return &rewritten
}
