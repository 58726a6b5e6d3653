package check

import (
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/joins"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A subquery whose only table has FOR SYSTEM_TIME AS OF becomes a lookup, and not a join that stores
// both sides. Its WHERE is the ON of that lookup, and its SELECT list is computed afterward:
//
//	EXISTS (SELECT * FROM plans FOR SYSTEM_TIME AS OF PROCTIME() WHERE id = e.plan)
//
// becomes a left join with plans that takes one match at most, and the test that it has found one.
// With ORDER BY and LIMIT 1, the lookup takes the first match in that order.

// lookedUp tells how the table of a correlation is looked up.
type lookedUp struct {
	asOf *syntax.Expr
	// pick is nil if the lookup takes all matches.
	pick *syntax.Pick
}

// isLookup reports whether the subquery def reads one table FOR SYSTEM_TIME AS OF.
func isLookup(def *syntax.Select) bool {
	return def.From != nil && def.From.AsOf != nil && def.From.Unnest == nil
}

// readLookup checks a subquery for which isLookup is true, and sets s.rows and s.names.
func (s *subquery) readLookup(q clause.Context, def *syntax.Select) {
	o, c := s.outer, s.outer.c
	q.Joined = true
	in := rightInput(c, q, &syntax.Join{Right: def.From})
	if in == nil {
		o.in = nil
		return
	}

	def = spelledOut(c.Builder, def, in.Names)
	def.Order = s.effectiveOrder(def.Order)
	s.refuseInLookup(def, in.Names)
	if o.failed() {
		return
	}

	// The table is joined as it is. Only its columns get the qualifier of t, so that the enclosing
	// query cannot name them.
	t := newDerivedTable(c, in.Names)
	def = s.qualifying(t).Select(def)
	table, columns := *in, slices.Clone(in.Names.Columns)
	for i := range columns {
		columns[i].Table, columns[i].Qualified = t.qualifier, true
	}
	table.Names, table.Alias = clause.ScopeOf(columns), s.alias

	s.rows = correlation{
		at: s.expr.Pos, in: &table, table: t, conditions: syntax.SplitAnd(def.Where),
		lookup: &lookedUp{asOf: def.From.AsOf, pick: s.pickOf(def)},
	}
	for _, item := range def.Items {
		s.names, s.rows.values = append(s.names, item.Alias.Text), append(s.rows.values, item.Expr)
		c.Bind(s.bothScopes(s.rows), item.Expr) // reports the errors, also for EXISTS
	}
}

// refuseInLookup reports the clauses of def that a lookup cannot compute. own has the columns of
// its table.
func (s *subquery) refuseInLookup(def *syntax.Select, own *clause.Scope) {
	const (
		where  = " in a subquery with FOR SYSTEM_TIME AS OF"
		inView = "compute it in a view, which for a jdbc table must be in the database, and look that view up"
	)
	c, order, exists := s.outer.c, def.Order, s.expr.Text == syntax.Exists
	switch {
	case hasGroups(def):
		c.Unsupported(def.Pos, "an aggregate"+where, "use ORDER BY with LIMIT 1 for MIN or MAX; otherwise "+inView)
	case def.Qualify != nil, def.Contains(syntax.IsWindowFunction):
		c.Unsupported(def.Pos, "OVER"+where, "use ORDER BY with LIMIT 1 for the first row; otherwise "+inView)
	case def.Distinct && order == nil && !exists:
		c.Unsupported(def.Pos, "DISTINCT"+where, "add LIMIT 1, or "+inView)
	// A syntax.Rewriter skips the clauses of a subquery over an array, so those must not read the table.
	case def.Contains(func(e *syntax.Expr) bool { return syntax.IsSubquery(e) || e.Mentions(own.Knows) }):
		c.Unsupported(def.Pos, "a further subquery"+where,
			"select the columns that it needs with JOIN LATERAL, and move it to the enclosing query; or "+inView)
	case order != nil && (order.Offset > 0 || order.Limit == 0 || order.Limit > 1 && !exists):
		c.Unsupported(order.Pos, "OFFSET or a LIMIT other than 1"+where,
			"use LIMIT 1 for the first match, or JOIN LATERAL without LIMIT for all")
	case s.operands != nil && order == nil:
		c.Unsupported(s.expr.Pos, "IN, ANY or ALL over a table with FOR SYSTEM_TIME AS OF",
			"write EXISTS or NOT EXISTS, with the comparison in the WHERE of the subquery")
	}
}

// qualifying returns the rewriter that gives each column of t.source the qualifier of t. A name
// that no enclosing query has gets it too, so that its error lists the columns of the table.
func (s *subquery) qualifying(t *derivedTable) syntax.Rewriter {
	o := s.outer
	isUnknown := func(e *syntax.Expr) bool {
		return e.Table.Text == "" && !t.source.IsOutOfReach(o.c.Binder, e) && o.in.Names.Try(e).Has(expr.HasError)
	}
	return func(e *syntax.Expr) *syntax.Expr {
		if !syntax.IsColumnName(e) || !t.source.Knows(e) && !isUnknown(e) {
			return nil
		}

		column := *e
		column.Table = syntax.Name{Pos: e.Pos, Text: t.qualifier}
		if e.Table.Text == "" || syntax.MatchNames(e.Table, t.source.Tables) != nil {
			return &column
		}
		// In address.city, address is a ROW column.
		column.Name = e.Table
		return &syntax.Expr{Kind: syntax.Member, Pos: e.Pos, Name: e.Name, Args: []*syntax.Expr{&column}}
	}
}

// pickOf returns which match the subquery def takes, or nil for all.
func (s *subquery) pickOf(def *syntax.Select) *syntax.Pick {
	switch {
	case s.expr.Text == syntax.Exists:
		return &syntax.Pick{Exists: true}
	case def.Order != nil:
		return &syntax.Pick{By: def.Order.By}
	}
	return nil
}

// joinLookup joins the only row of a lookup in an expression, and sets s.present.
func (s *subquery) joinLookup() {
	o := s.outer
	s.present = s.call("IS TRUE", s.markRows())
	o.join(syntax.Left, s.rows)
	if !o.failed() && !findsOneAtMost(o.in.Relation) {
		o.c.Errorf(s.expr.Pos, "this lookup can find several rows, but the subquery must give one value; "+
			"add ORDER BY with LIMIT 1, or compare each column of the PRIMARY KEY with =")
	}
}

// findsOneAtMost reports whether the lookup r has at most one result for each row.
func findsOneAtMost(r *relation.Relation) bool {
	if r.Join == nil {
		return r.Unnest.Lookup.OneAtMost()
	}
	return r.Join.Pick != nil || !r.Join.Broadcast
}

// lookUp returns the lookup of rows for each row of left, or nil after an error.
func (c *checker) lookUp(q clause.Context, left *clause.Input, joinType string, rows correlation) *clause.Input {
	if !c.Admit(rows.at, len(left.Names.Columns)+len(rows.in.Names.Columns)) {
		return nil
	}

	def := &syntax.Join{
		Pos: rows.at, Type: joinType, Right: &syntax.From{AsOf: rows.lookup.asOf},
		On: syntax.AllOf(rows.conditions), Pick: rows.lookup.pick,
	}
	if joins.IsLookup(def, left, rows.in) {
		return joins.CheckLookup(c.Builder, q, def, left, rows.in)
	}
	return joins.Check(c.Builder, q, def, left, rows.in)
}
