package check

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/joins"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// In FROM shops s, LATERAL (SELECT price FROM orders WHERE shop = s.id) o, the subquery reads a
// column of the table to its left. That is the same problem as a correlated subquery in an
// expression, so this file uses the same rewrite into a join; see subquery.go.
//
// There are two cases. An aggregate without GROUP BY has at most one row for each left row, and
// readSubquery has joined it already (subquery.present is set). The rows of any other subquery are
// joined here, or looked up if its table has FOR SYSTEM_TIME AS OF.

// lateralJoin is a join with a subquery that may read the left side. It embeds the result of
// readSubquery, which also checks the subqueries in expressions.
type lateralJoin struct {
	*subquery
	def *syntax.Join
	// columns are those of the subquery. The method declare sets their names and types, so that ON
	// can be checked. The method result sets how they are read after the join.
	columns []relation.Column
}

// joinLateral checks the join def, whose right side is a LATERAL subquery. left is its checked left
// side. It returns nil after an error.
func joinLateral(c *checker, q clause.Context, def *syntax.Join, left *clause.Input) *clause.Input {
	f := def.Right
	if def.Type == syntax.Right || def.Type == syntax.Full || def.Natural || def.Using != nil ||
		f.AsOf != nil || f.Recognize != nil {
		c.Unsupported(def.Pos, "this join with LATERAL", "write CROSS JOIN LATERAL (...), or JOIN or LEFT JOIN with ON")
		return nil
	}

	o := newEnclosing(c, q)
	o.in, o.base = left, left
	joins.RequireNewAlias(c.Builder, def.Pos, left, f.Alias.Text)

	rows := &syntax.Expr{Kind: syntax.Subquery, Pos: def.Pos, Text: syntax.Scalar, Query: f.Query}
	l := lateralJoin{subquery: readSubquery(o, rows, f.Alias.Text), def: def}
	if l.subquery == nil {
		return nil
	}

	on := l.declare(left.Names)
	if o.failed() {
		return nil
	}

	matched := l.join(on)
	if o.failed() {
		return nil
	}
	return l.result(matched)
}

// declare sets the names and the types of l.columns, and checks ON against them and the columns of
// the left side. It returns the conditions of ON, in which each column of the subquery is replaced
// by the expression that computes it. They can then join the subquery's rows directly.
func (l *lateralJoin) declare(left *clause.Scope) []*syntax.Expr {
	c, names := l.outer.c, l.outer.in.Names
	if l.present == nil {
		names = l.bothScopes(l.rows)
	}

	for i, value := range l.rows.values {
		l.columns = append(l.columns, relation.Column{Name: l.names[i], Read: c.Bind(names, value)})
	}
	own := c.Aliased(l.def.Right, l.columns)
	l.columns = own.Columns
	if l.def.On == nil {
		return nil
	}

	c.PerRow(c.Condition(clause.ScopeOf(slices.Concat(left.Columns, l.columns)), l.def.On, "ON"), "ON")
	return syntax.Rewriter(func(e *syntax.Expr) *syntax.Expr {
		// Only a column without a qualifier, or with the subquery's alias, can be the subquery's.
		if !syntax.IsColumnName(e) || e.Table.Text != "" && syntax.MatchNames(e.Table, own.Tables) == nil {
			return nil
		}
		if found := syntax.MatchNames(e.Name, own.Names); found != nil {
			return l.rows.values[found[0]]
		}
		return nil
	}).List(syntax.SplitAnd(l.def.On))
}

// join joins the left side with the rows of the subquery that meet the conditions in on. A left
// join also has results without such a row, so join returns the condition that is true for the
// results with one. For an inner join it returns nil.
func (l *lateralJoin) join(on []*syntax.Expr) (matched *syntax.Expr) {
	o := l.outer
	if l.present == nil {
		if l.def.Type == syntax.Left {
			matched = l.markRows()
		}
		if k := l.rows.lookup; k != nil && k.pick != nil {
			return l.joinFirst(matched, on)
		}
		o.join(l.def.Type, l.rows.where(on...))
		return matched
	}

	// An aggregate without GROUP BY has been joined already. l.present is the condition that its
	// single row exists, which is false if HAVING rejects that row.
	matched = syntax.AllOf(append([]*syntax.Expr{l.present}, on...))
	if l.def.Type == syntax.Left {
		return matched
	}

	// The aggregate was added by a left join, which is now o.in.Join. For an inner join, a filter on
	// its results drops those without a match.
	l.filter(matched)
	return nil
}

// joinFirst is join for a lookup with LIMIT 1. The conditions in on apply to the row that it has
// taken, and have no part in choosing that row. found is the result of markRows in a left join.
func (l *lateralJoin) joinFirst(found *syntax.Expr, on []*syntax.Expr) (matched *syntax.Expr) {
	l.outer.join(l.def.Type, l.rows)
	on = slices.DeleteFunc(on, func(e *syntax.Expr) bool { return e.Type.Kind == types.Boolean && e.Text == "TRUE" })
	switch {
	case len(on) == 0, l.outer.failed():
		return found
	case l.def.Type == syntax.Left:
		l.present = syntax.AllOf(append([]*syntax.Expr{found}, on...))
		return l.present
	}
	l.filter(syntax.AllOf(on))
	return nil
}

// filter drops the results of the latest join that fail the condition.
func (l *lateralJoin) filter(condition *syntax.Expr) {
	c, in := l.outer.c, l.outer.in
	conditions := c.Conjuncts(c.Condition(in.Names, condition, "ON"))
	if j := in.Join; j != nil {
		j.Filter = bind.AllTrue(c.Binder, slices.Concat(expr.OperandsOfAnd(j.Filter), conditions))
	} else {
		in.Unnest.Lookup.Filter = bind.AllTrue(c.Binder, conditions)
	}
}

// markRows gives the subquery's rows a column that is always TRUE, and returns a reference to it.
// After a left join, that column is null exactly in the results without a match.
func (s *subquery) markRows() *syntax.Expr {
	const name = "matched$"
	at, qualifier := s.expr.Pos, s.rows.table.qualifier

	mark := relation.Column{
		Name: name, Table: qualifier, Qualified: true, Read: expr.New(expr.Literal, "TRUE", types.Of(types.Boolean)),
	}
	s.rows.in.Names = clause.ScopeOf(append(s.rows.in.Names.Columns, mark))
	return syntax.ColumnAt(at, qualifier, name)
}

// result returns the join with the columns of the subquery.
//
// A left join makes the stored columns of a missing row null, but not a value that is computed
// after the join, such as a constant. Such a value becomes CASE WHEN matched THEN value END.
func (l *lateralJoin) result(matched *syntax.Expr) *clause.Input {
	c, in := l.outer.c, *l.outer.in
	for i, value := range l.rows.values {
		filledByJoin := l.present == nil && l.rows.table.has(value)
		if matched != nil && !filledByJoin {
			value = l.call("CASE", matched, value, l.null())
		}

		column := &l.columns[i]
		column.Read = c.Bind(in.Names, value)
		column.Timing = relation.TimingOf(column.Read, in.Names.Columns)
		column.Repeats = relation.ReadsRepeatedBound(column.Read, in.Names.Columns)
	}

	in.Names = clause.ScopeOf(slices.Concat(in.Names.Columns, l.columns))
	return &in
}
