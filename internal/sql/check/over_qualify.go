package check

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// qualifyOver checks a query with QUALIFY for which needsOverVerb is true. A subquery computes the
// window functions and the other values that the condition reads.
func qualifyOver(c *checker, name string, s *syntax.Select) *Relation {
	inner := *s
	inner.Qualify, inner.Distinct, inner.Items = nil, false, slices.Clone(s.Items)
	var aliases []string
	for _, item := range s.Items {
		aliases = append(aliases, item.Alias.Text)
	}
	condition := selectOperands(s.Qualify, &inner, aliases)
	rows := c.block(name, &inner)
	if rows != nil && rows.numbering != nil {
		rows, condition = limitBy(c.builder, rows, newScope("", rows.Columns), condition)
	}
	if rows == nil {
		return nil
	}
	r := c.selectAll(rows, "")
	r.Columns, r.Previously = r.Columns[:len(r.Columns)-len(inner.Items)+len(s.Items)], rows.Previously
	c.where(r, newScope("", rows.Columns), condition, "QUALIFY")
	c.project(r, rows.Columns)
	if !s.Distinct {
		return r
	}
	ttl, _ := c.hints(s)
	return distinctOf(c.builder, r, Group{Pos: s.Pos, TTL: ttl})
}

// selectOperands moves the window functions, the aggregates and the input columns of e to the items
// of s. It returns e with their aliases instead.
func selectOperands(e *syntax.Expr, s *syntax.Select, aliases []string) *syntax.Expr {
	moves := e.Kind == syntax.Column && (e.Table.Text != "" || matches(e.Name, aliases) == nil)
	if e.Kind == syntax.Call {
		f := function.Find(e.Text)
		_, bound := windowCall(e)
		moves = e.Frame != nil || bound != "" || f != nil && f.Aggregate != ""
	}
	if moves {
		alias := syntax.Name{Pos: e.Pos, Text: fmt.Sprint(qualifyPrefix, len(s.Items)-len(aliases))}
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
