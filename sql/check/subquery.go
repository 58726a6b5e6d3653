package check

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// A subquery in an expression becomes a join with the input of the query around it; see
// enclosing.go. This file checks the subquery itself, and separates the conditions that read the
// enclosing query from the others. subquery_value.go then builds the joins that give its value.

// subquery is a query in an expression.
type subquery struct {
	outer *enclosing
	expr  *syntax.Expr
	// alias is the alias of LATERAL, or else of the subquery's first table. It is a part of the
	// names of the subquery's steps, and so of their state.
	alias string
	// operands are the left side of IN, ANY or ALL, such as a and b in (a, b) IN (SELECT ...). They
	// are compared with rows.values.
	operands []*syntax.Expr
	rows     correlation
	// names are those of the SELECT list.
	names []string
	// present is set if the subquery has at most one row, which is already joined to the enclosing
	// query's input. That holds for an aggregate without GROUP BY, and for a lookup. present is the
	// condition under which the row exists, such as its HAVING. rows.values then read that input.
	present *syntax.Expr
}

// openSubquery checks the query of e, and that it has one column for each operand, or a single
// column without operands. EXISTS may have any number. It returns nil after an error.
func openSubquery(o *enclosing, e *syntax.Expr) *subquery {
	s := readSubquery(o, e, "")
	if s == nil {
		return nil
	}

	if want := max(len(s.operands), 1); e.Text != syntax.Exists && len(s.rows.values) != want {
		o.c.Errorf(e.Query.Pos, "the subquery has %d columns, expected %d", len(s.rows.values), want)
		return nil
	}
	if s.rows.lookup != nil {
		s.joinLookup()
	}
	if o.failed() {
		return nil
	}
	return s
}

// readSubquery checks the query of e, which may have any number of columns. alias may be empty. It
// returns nil after an error.
func readSubquery(o *enclosing, e *syntax.Expr, alias string) *subquery {
	c := o.c
	s := &subquery{outer: o, expr: e, alias: cmp.Or(alias, firstAlias(e.Query.From))}
	s.operands = syntax.Rewriter(o.replace).List(e.Args)
	if o.failed() || !c.Admit(e.Pos, len(e.Query.Items)) {
		return nil
	}
	// Bind the operands only to report their errors, such as an aggregate among them.
	for _, operand := range s.operands {
		c.PerRow(c.Bind(o.in.Names, operand), "WHERE")
	}
	// While the subquery is checked, c.Around has the enclosing columns, and c.visible gains the views
	// of its WITH. Neither may outlast the subquery.
	visible, around := len(c.visible), c.Around
	c.Around = append(c.Around, o.in.Names)
	s.read(*e.Query)
	c.visible, c.Around = c.visible[:visible], around
	if o.failed() {
		return nil
	}
	return s
}

func firstAlias(f *syntax.From) string {
	for f = cmp.Or(f, &syntax.From{}); f.Join != nil; {
		f = f.Join.Left
	}
	return cmp.Or(f.Alias.Text, f.Table.Text, "subquery")
}

// context returns the name and the hints for one step of s. A subquery may need several steps, and
// role tells their names apart. It is empty or a suffix such as "-exists". The former name of the
// step comes from the subquery's own hint PREVIOUSLY, or else from that of the enclosing query.
func (s *subquery) context(role string) clause.Context {
	outer := s.outer.q
	q := clause.Context{Name: outer.Name + "-" + s.alias + role, Hints: slices.Concat(outer.Hints, s.expr.Query.Hints)}
	if outer.Previously != "" {
		q.Previously = outer.Previously + "-" + s.alias + role
	}
	if _, own := s.outer.c.Hints(s.expr.Query); own != "" {
		q.Previously = own + role
	}
	return q
}

// derive checks a step of s that reads in, and returns its result as the table t. After an error,
// the result is nil and the enclosing query has failed.
func (s *subquery) derive(role string, t *derivedTable, step syntax.Select, in *clause.Input) *clause.Input {
	c, q := s.outer.c, s.context(role)
	previously := syntax.Hint{
		Name: syntax.Name{Text: "PREVIOUSLY"}, Args: []syntax.Option{{Pos: step.Pos, Key: q.Previously}},
	}
	step.From, step.Hints = c.checked.from(in), append(q.Hints, previously)
	result := t.input(c.query(q.Name, &step), s.alias+role)
	if result == nil {
		s.outer.in = nil
	}
	return result
}

// read checks the query def, and sets s.rows, s.names and s.present. It refuses the kinds of
// correlation that cannot become a join. An aggregate without GROUP BY is handled as a correlated
// subquery even if it is none, because it has a row also for an empty input.
func (s *subquery) read(def syntax.Select) {
	// The code below cannot check the ORDER BY of a ranking with aggregates, so such a query is first
	// moved into the FROM of a SELECT *.
	def = withOrderInFrom(def)
	o, c, q := s.outer, s.outer.c, s.context("")
	for _, v := range def.With {
		c.declare(v.Name, c.view(q.Name+"-"+v.Name.Text, v))
	}
	if isLookup(&def) {
		s.readLookup(q, &def)
		return
	}
	// With q.Grouped, a window in FROM leaves it to the GROUP BY to assign rows to windows. A further
	// subquery in WHERE is joined before that GROUP BY, and needs a separate row for each window.
	q.Where, q.Grouped = def.Where, (def.Grouped || def.Distinct) && !def.Where.Contains(syntax.IsSubquery)
	in := inputOf(c, q, &def)
	if in == nil {
		o.in = nil
		return
	}

	def.With, def.Where = nil, in.Where
	def.Order = s.effectiveOrder(def.Order)

	outside := o.in.Names
	isOuter := func(e *syntax.Expr) bool { return syntax.IsColumnName(e) && !in.Names.Knows(e) && outside.Knows(e) }
	// In spelled, * is expanded and no clause refers to the SELECT list, so its items can move to
	// another query.
	spelled := spelledOut(c.Builder, &def, in.Names)
	for _, item := range spelled.Items {
		s.names = append(s.names, item.Alias.Text)
	}
	spelled.Qualify = nil // it reads only the SELECT list
	numbered := def.Contains(syntax.IsWindowFunction) || def.Qualify != nil
	switch correlated := spelled.Contains(isOuter); {
	case o.failed():
	case hidesCorrelation(spelled, isOuter):
		s.refuseLevels(def.Pos)
	case correlated && numbered:
		c.Unsupported(def.Pos, "OVER in a subquery that reads the enclosing query",
			"use ORDER BY with LIMIT, or put OVER into a view")
	case correlated && slices.ContainsFunc(def.GroupingSets, func(set []int) bool { return len(set) == 0 }):
		c.Unsupported(def.Pos, "ROLLUP, CUBE or an empty grouping set in a subquery that reads the enclosing query",
			"compute the total in a subquery of its own")
	case correlated, hasGroups(spelled) && spelled.GroupBy == nil && def.GroupingSets == nil && !numbered:
		s.readCorrelated(spelled, in, isOuter)
	default:
		s.readIndependent(def, in)
	}
}

// hidesCorrelation reports whether def contains a subquery over an array, such as (SELECT SUM(x)
// FROM UNNEST(list) AS x), that names a table of the enclosing query. A syntax.Rewriter
// skips the clauses of such a subquery, so that reference could not be rewritten for a join.
func hidesCorrelation(def *syntax.Select, isOuter func(*syntax.Expr) bool) bool {
	isOfOuterTable := func(e *syntax.Expr) bool { return e.Table.Text != "" && isOuter(e) }
	return def.Contains(func(e *syntax.Expr) bool { return e.Mentions(isOfOuterTable) })
}

func (s *subquery) refuseLevels(at syntax.Pos) {
	s.outer.c.Unsupported(at, "a subquery over an array that reads several levels of queries",
		"use IN, or join UNNEST in FROM; name the columns of the elements with their alias")
}

// effectiveOrder returns nil for an ORDER BY without LIMIT, which does not change a subquery's rows.
func (s *subquery) effectiveOrder(order *syntax.Order) *syntax.Order {
	if order == nil || order.Limit != syntax.NoLimit {
		return order
	}

	if order.Offset > 0 {
		s.outer.c.Unsupported(order.Pos, "OFFSET without LIMIT in a subquery", "add LIMIT")
	}
	return nil
}

// readIndependent checks a subquery whose rows are the same for all enclosing rows.
func (s *subquery) readIndependent(def syntax.Select, in *clause.Input) {
	t := newDerivedTable(s.outer.c, in.Names)
	s.rows = (correlation{at: s.expr.Pos, table: t, in: s.derive("", t, def, in)})
	if s.rows.in == nil {
		return
	}
	for _, column := range s.rows.in.Names.Columns {
		s.rows.values = append(s.rows.values, syntax.ColumnAt(def.Pos, t.qualifier, column.Name))
	}
}

// readCorrelated filters in by the conditions of WHERE that do not read the enclosing query. The
// other conditions become s.rows.conditions, by which the rows are later joined to the enclosing
// query. It then applies the remaining clauses of def, such as GROUP BY and LIMIT, to s.rows.
func (s *subquery) readCorrelated(def *syntax.Select, in *clause.Input, isOuter func(*syntax.Expr) bool) {
	var own, shared []*syntax.Expr
	for _, e := range syntax.SplitAnd(def.Where) {
		if e.Contains(isOuter) {
			shared = append(shared, s.notMatchingNaN(e, isOuter))
		} else {
			own = append(own, e)
		}
	}
	grouped, t := hasGroups(def), newDerivedTable(s.outer.c, in.Names)
	// EXISTS never reads the SELECT list. Only the items that are not valid over the subquery's own
	// input stay, so that their errors, if any, are reported below.
	if s.expr.Text == syntax.Exists && !grouped && def.Order == nil {
		def.Items = slices.DeleteFunc(def.Items, func(i syntax.Item) bool { return !in.Names.Try(i.Expr).Has(expr.HasError) })
	}
	def.Where = nil
	def = s.selecting(t, isOuter, !grouped).Select(def)
	s.rows = correlation{at: s.expr.Pos, table: t, conditions: s.selecting(t, isOuter, true).List(shared)}
	s.rows.in = s.derive("", t, syntax.Select{Pos: def.Pos, Items: t.list(def.Pos), Where: syntax.AllOf(own)}, in)
	for _, item := range def.Items {
		s.rows.values = append(s.rows.values, item.Expr)
	}
	def.Grouped = grouped
	switch {
	case s.outer.failed():
	case grouped && def.GroupBy == nil:
		s.joinOnlyRow(def)
	// Groups, LIMIT and DISTINCT must be applied for each enclosing row. Duplicates matter only to
	// a scalar subquery, for which a second row is an error.
	case grouped, def.Order != nil, def.Distinct && s.expr.Text == syntax.Scalar:
		s.rows = s.perOuterRow("", s.rows, distinctByGroups(def))
	default:
		// Bind the values here to report their errors, because nothing reads them later for EXISTS.
		for _, value := range s.rows.values {
			s.outer.c.Bind(s.bothScopes(s.rows), value)
		}
	}
}

// distinctByGroups returns s with GROUP BY in place of a DISTINCT before LIMIT. The LIMIT of a
// correlated subquery is rewritten to ROW_NUMBER, which would otherwise count the duplicates too.
func distinctByGroups(s *syntax.Select) *syntax.Select {
	if !s.Distinct || s.Grouped || s.Order == nil {
		return s
	}
	grouped := *s
	for _, item := range s.Items {
		if item.Expr.Contains(syntax.IsColumnName) {
			grouped.Distinct, grouped.Grouped, grouped.GroupBy = false, true, append(grouped.GroupBy, item.Expr)
		}
	}
	return &grouped
}

// selecting returns the rewriter that moves the subquery's own columns into the SELECT list of t,
// and puts references to t in their place. Columns of the enclosing query stay as they are.
//
// perRow is true for expressions that are computed for each row, such as WHERE or the argument of
// an aggregate. A nested subquery there moves into t too. One that stands beside the aggregates is
// refused.
func (s *subquery) selecting(t *derivedTable, isOuter func(*syntax.Expr) bool, perRow bool) syntax.Rewriter {
	isOwn := func(e *syntax.Expr) bool { return syntax.IsColumnName(e) && !isOuter(e) }
	return func(e *syntax.Expr) *syntax.Expr {
		switch {
		case isOwn(e), syntax.IsSubquery(e) && perRow:
			return t.add(e)
		// e is a subquery over an array, and its clauses read the columns of this subquery. A Rewriter
		// skips those clauses, so e must move into t as a whole.
		case e.Mentions(t.source.Knows) && perRow && !e.Contains(isOuter):
			return t.add(e)
		case e.Mentions(t.source.Knows):
			s.refuseLevels(e.Pos)
		case syntax.IsSubquery(e):
			s.outer.c.Unsupported(e.Pos, "a subquery beside the aggregates of this subquery", "move it to the enclosing query")
		case !isGroupAggregate(e):
		case e.Contains(isOuter) && !e.Contains(isOwn):
			s.outer.c.Unsupported(e.Pos, "an aggregate of the enclosing query in a subquery", "compute it in a view")
		case !perRow:
			return s.selecting(t, isOuter, true).Expr(e)
		}
		return nil
	}
}

// joinOnlyRow joins the aggregates of a query without GROUP BY. Such a query has a row even if no
// group exists, so its items and HAVING are computed after the join.
func (s *subquery) joinOnlyRow(def *syntax.Select) {
	var calls []*syntax.Expr
	// The last entry of list is HAVING, which becomes s.present.
	list := append(s.rows.values, cmp.Or(def.Having, syntax.LiteralAt(def.Pos, types.Boolean, "TRUE")))
	syntax.Rewriter(func(e *syntax.Expr) *syntax.Expr {
		if isGroupAggregate(e) {
			calls = append(calls, e)
			return e
		}
		if s.rows.table.has(e) {
			s.outer.c.Errorf(e.Pos, "%s is not in GROUP BY; add it there, or use an aggregate such as MAX(%[1]s)", e.Name.Text)
		}
		return nil
	}).List(list)
	results := s.aggregated("", s.rows, calls...)
	// Put the joined results in place of the aggregates. A count can be zero for a moment, until its
	// update reaches the join, so nullAtZero makes a division by it give null and not an error.
	list = syntax.Rewriter(func(e *syntax.Expr) (result *syntax.Expr) {
		if isGroupAggregate(e) {
			result, results = results[0], results[1:]
		}
		return result
	}).List(nullAtZero(isCount).List(list))
	s.rows, s.present = correlation{values: list[:len(list)-1]}, list[len(list)-1]
	if def.Having != nil {
		s.present = s.call("IS TRUE", s.present)
	}
	// LIMIT 0 and any OFFSET skip the only row.
	if def.Order != nil && (def.Order.Limit == 0 || def.Order.Offset > 0) {
		s.present = syntax.LiteralAt(def.Pos, types.Boolean, "FALSE")
	}
}
