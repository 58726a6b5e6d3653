package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// lateralJoin is a join with a subquery that may read the left side. Its rows are found as those of
// a subquery in an expression are.
type lateralJoin struct {
	*subquery
	def *syntax.Join
	// columns are those of the subquery. Until the join, only their names and types count.
	columns []Column
}

// joinLateral checks such a join. It returns nil after an error.
func joinLateral(c *checker, q fromContext, def *syntax.Join, left *input) *input {
	f := def.Right
	if def.Type == syntax.Right || def.Type == syntax.Full || def.Natural || def.Using != nil ||
		f.AsOf != nil || f.Recognize != nil {
		c.Unsupported(def.Pos, "this join with LATERAL", "write CROSS JOIN LATERAL (...), or JOIN or LEFT JOIN with ON")
		return nil
	}

	o := newEnclosing(c, q)
	o.in, o.base = left, left
	requireNewAlias(c.builder, def.Pos, left, f.Alias.Text)

	rows := &syntax.Expr{Kind: syntax.Subquery, Pos: def.Pos, Text: syntax.Scalar, Query: f.Query}
	l := lateralJoin{subquery: readSubquery(o, rows, f.Alias.Text), def: def}
	if l.subquery == nil {
		return nil
	}

	on := l.declare(left.names)
	if o.failed() {
		return nil
	}

	matched := l.join(on)
	if o.failed() {
		return nil
	}
	return l.result(matched)
}

// declare sets columns, and returns the conditions of ON with the values in place of those columns.
func (l *lateralJoin) declare(left *scope) []*syntax.Expr {
	c, names := l.outer.c, l.outer.in.names
	if l.present == nil {
		names = l.bothScopes(l.rows)
	}

	for i, value := range l.rows.values {
		l.columns = append(l.columns, Column{Name: l.names[i], read: c.bind(names, value)})
	}
	own := c.aliased(l.def.Right, l.columns)
	l.columns = own.columns
	if l.def.On == nil {
		return nil
	}

	c.perRow(c.condition(scopeOf(slices.Concat(left.columns, l.columns)), l.def.On, "ON"), "ON")
	return syntax.Rewriter(func(e *syntax.Expr) *syntax.Expr {
		if !isColumnName(e) || e.Table.Text != "" && matches(e.Table, own.tables) == nil {
			return nil
		}
		if found := matches(e.Name, own.names); found != nil {
			return l.rows.values[found[0]]
		}
		return nil
	}).List(splitAnd(l.def.On))
}

// join joins the rows. It returns the condition under which a result has a row of the subquery, or
// nil if all results do.
func (l *lateralJoin) join(on []*syntax.Expr) (matched *syntax.Expr) {
	o := l.outer
	if l.present == nil {
		if l.def.Type == syntax.Left {
			matched = l.markRows()
		}
		o.join(l.def.Type, l.rows.where(on...))
		return matched
	}

	// An aggregate without GROUP BY has been joined already.
	matched = allOf(append([]*syntax.Expr{l.present}, on...))
	if l.def.Type == syntax.Left {
		return matched
	}

	conditions := o.c.conjuncts(o.c.condition(o.in.names, matched, "ON"))
	o.in.Join.Filter = allTrue(o.c.binder, conditions)
	return nil
}

// markRows gives the rows a constant column, which is null where a left join has found none.
func (l *lateralJoin) markRows() *syntax.Expr {
	const name = "matched$"
	at, qualifier := l.def.Pos, l.rows.table.qualifier

	mark := Column{Name: name, table: qualifier, qualified: true, read: newExpr(Literal, "TRUE", types.Of(types.Boolean))}
	l.rows.in.names = scopeOf(append(l.rows.in.names.columns, mark))
	return columnAt(at, qualifier, name)
}

// result returns the join with the columns of the subquery.
func (l *lateralJoin) result(matched *syntax.Expr) *input {
	c, in := l.outer.c, *l.outer.in
	for i, value := range l.rows.values {
		filledByJoin := l.present == nil && l.rows.table.has(value)
		if matched != nil && !filledByJoin {
			value = l.call("CASE", matched, value, l.null())
		}

		column := &l.columns[i]
		column.read = c.bind(in.names, value)
		column.timing = timingOf(column.read, in.names.columns)
		column.repeats = readsRepeatedBound(column.read, in.names.columns)
	}

	in.names = scopeOf(slices.Concat(in.names.columns, l.columns))
	return &in
}
