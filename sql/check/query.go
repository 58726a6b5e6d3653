package check

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/groups"
	"github.com/weirstream/weir/sql/check/joins"
	"github.com/weirstream/weir/sql/check/ranks"
	"github.com/weirstream/weir/sql/check/windows"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// This file checks a single SELECT. block passes a query with QUALIFY, subqueries or OVER to the
// file that rewrites it, and selectOver builds the steps of a plain one.

// query returns a new relation with a Query, or nil if an error leaves its columns unknown.
func (c *checker) query(name string, s *syntax.Select) *relation.Relation {
	return ranks.Complete(c.Builder, c.block(name, s))
}

// block checks a SELECT, but does not yet build the top-N for its ORDER BY or ROW_NUMBER, because
// an outer query may still supply the N, as in WHERE rn <= 3. The result then has a Numbering,
// which describes the unfinished ranking; see package ranks.
func (c *checker) block(name string, s *syntax.Select) *relation.Relation {
	// The parser has wrapped a query with a rank or QUALIFY in s, which holds only its ORDER BY.
	if s.SortsRanked {
		return sortOutside(c, name, s)
	}
	if s.Qualify != nil && ranks.NeedsOverVerb(s) {
		return qualifyOver(c, name, s)
	}
	if s.Qualify != nil {
		return c.qualify(name, s)
	}
	// Count the query against the script's limits on queries and columns.
	if !c.Admit(s.Pos, max(len(s.Items), len(s.GroupBy))) {
		return nil
	}
	defer func(outer int) { c.visible = c.visible[:outer] }(len(c.visible))
	for _, v := range s.With {
		c.declare(v.Name, c.view(name+"-"+v.Name.Text, v))
	}
	_, previously := c.Hints(s)
	defer clause.WarnOfUnusedLookups(c.Builder, s.Hints)
	q := clause.Context{
		Name: name, Previously: previously, Where: s.Where, Hints: s.Hints, Grouped: s.Grouped || s.Distinct,
	}
	if s.Contains(syntax.IsSubquery) {
		return withSubqueries(c, q, s)
	}
	in := inputOf(c, q, s)
	switch {
	case in == nil:
		return nil
	case s.WindowCalls != nil:
		return withWindowCalls(c, q, s, in)
	}
	return selectFrom(c, q, s, in)
}

// selectFrom checks the clauses of s after FROM, whose result is in.
func selectFrom(c *checker, q clause.Context, s *syntax.Select, in *clause.Input) *relation.Relation {
	if in.SessionRows != nil {
		return overSessions(c, q, s, in)
	}
	return c.selectOver(q, s, in)
}

// selectOver checks the SELECT list, WHERE, GROUP BY, HAVING and ORDER BY of s over in. If in has
// sessions, the caller has chosen how they are computed; see sessions.go.
func (c *checker) selectOver(q clause.Context, s *syntax.Select, in *clause.Input) *relation.Relation {
	name, previously := q.Name, q.Previously
	if !windows.InGroupBy(c.Builder, q, in, s) {
		return nil
	}
	joins.RequireHintedTables(c.Builder, s, in)
	ttl, _ := c.Hints(s) // without the entries that the joins have used
	in.Names.Updating = in.Updating
	// When a row of a table changes, its old version is retracted, and must have the same
	// PROCTIME() as when it was inserted. StampRows therefore stores that time with each row.
	// Without that stamp, Names.Updating makes the scope refuse PROCTIME(). That happens if the input
	// has a Condition, a filter that comes with its window and is applied before WHERE.
	if in.Updating && in.Condition == nil && s.Contains(syntax.CallsProcTime) {
		windows.StampRows(c.Builder, q, s.Pos, in)
	}
	r := &relation.Relation{
		Name: name, Previously: previously, Pos: s.Pos, Facts: in.Facts, Query: &relation.Query{Input: in.Relation},
	}
	if r.Columns = c.items(in.Names, s); r.Columns == nil {
		return nil
	}
	c.Where(r, in.Names, in.Where, "WHERE")
	if in.Condition != nil {
		r.Query.Where = bind.AllTrue(c.Binder, append(expr.OperandsOfAnd(in.Condition), expr.OperandsOfAnd(r.Query.Where)...))
	}
	// NumberingOf may append columns for the values of PARTITION BY and ORDER BY. Only the first
	// selected columns belong to the result.
	selected := len(r.Columns)
	n := ranks.NumberingOf(c.Builder, r, *in.Names, s)
	finish := groups.Finish
	if slices.ContainsFunc(r.Columns, ranks.UsesOver) {
		finish = ranks.ComputeOver
	} else if in.Window.OnlyGroups() && n == nil && !s.Distinct && !groups.AggregatesRows(r, s) {
		// The bounds of this window have no value until an outer query groups by them; see
		// window_pending.go.
		r.Pending = &relation.PendingWindow{Input: in.Relation, Columns: in.Names.Columns, Window: in.Window}
		return r
	}
	r = finish(c.Builder, r, in, s, relation.Group{Pos: s.Pos, TTL: ttl})
	if n == nil {
		return r
	}
	// The query has ORDER BY or a rank, whose limit may still come from its reader. r has the rows
	// that will then be ranked.
	n.Candidates, n.TTL = r, ttl
	return &relation.Relation{
		Name: name, Previously: previously, Pos: s.Pos, Columns: slices.Clone(r.Columns[:selected]), Numbering: n,
	}
}

// items checks the SELECT list, and returns its columns with Name and Value, or nil after an error.
func (c *checker) items(names *clause.Scope, s *syntax.Select) (columns []relation.Column) {
	for _, item := range names.SpreadRows(c.Binder, s.Items) {
		switch e := item.Expr; {
		// A rank in the order of time (CountsByTime) is computed with the other OVER calls, in the
		// next case. Any other rank is computed by a later step of package ranks, and gets the
		// placeholder 0.
		case e.Over != nil && !ranks.CountsByTime(c.Builder, names, s, e):
			name := cmp.Or(item.Alias.Text, fmt.Sprint(bind.Unnamed, len(columns)))
			columns = append(columns, relation.Column{Name: name, Value: c.Place(e.Pos, expr.IntLiteral(0)), Over: e.Over})
		case e.Kind != syntax.Star:
			value := c.Storable(c.Bind(names.WithOver(), e))
			name := cmp.Or(item.Alias.Text, value.Column, e.Name.Text, fmt.Sprintf("%s%d", bind.Unnamed, len(columns)))
			columns = append(columns, relation.Column{Name: name, Value: value})
		case !names.IsTable(c.Binder, e.Table):
			return nil
		case len(names.Columns) == 0:
			c.Errorf(e.Pos, "* finds no columns; add FROM, or declare the columns with CREATE TABLE")
			return nil
		default:
			columns = append(columns, c.Copies(e.Pos, names.Of(e.Table))...)
		}
		if len(columns) > clause.MaxColumns {
			c.Errorf(item.Expr.Pos, "a query may have %d columns", clause.MaxColumns)
			return nil
		}
	}
	return columns
}
