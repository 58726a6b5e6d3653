package check

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A job cannot run a subquery once for each row, so each subquery in an expression becomes a join.
// WHERE price > (SELECT AVG(price) FROM bids) joins the input with that average, and then compares
// two columns. The query around the subquery is called the enclosing query.
//
// This file rewrites the enclosing query until it has no subqueries, and then checks it as any
// other. The subqueries in WHERE, in GROUP BY and in the arguments of aggregates are joined before
// the rows are grouped, and the others afterward. subquery.go checks each subquery itself.

// enclosing is the state of the rewrite of one enclosing query.
type enclosing struct {
	c *checker
	q clause.Context
	// in is the input with the joins so far, and base is the same without them. A step that fails sets
	// in to nil, which makes the method failed true.
	in, base *clause.Input
	// replaced has the expression for each subquery that has been joined.
	replaced map[*syntax.Select]*syntax.Expr
	// earlier is the number of errors that the script had before this query was checked.
	earlier int
	// filtered is true once the subqueries of WHERE have been joined, and only those of the later
	// clauses remain.
	filtered bool
	// readIf has the conditions under which the value of the subquery that is being joined is read.
	// branches has them for all subqueries; see subquery_guards.go.
	readIf   []*syntax.Expr
	branches branchConditions
}

func newEnclosing(c *checker, q clause.Context) *enclosing {
	return &enclosing{
		c: c, q: q, replaced: map[*syntax.Select]*syntax.Expr{}, earlier: len(c.Errors), branches: branchConditions{},
	}
}

// withSubqueries checks a query that has subqueries in its expressions. Its WITH must be declared
// already.
func withSubqueries(c *checker, q clause.Context, s *syntax.Select) *relation.Relation {
	o := newEnclosing(c, q)
	// With Grouped, a window such as HOP leaves it to the GROUP BY to assign the rows to windows. A
	// subquery that is joined before the GROUP BY needs a separate row for each window instead.
	if joinsBeforeGroups(s) {
		q.Grouped = false
	}
	o.in = inputOf(c, q, s)
	// For the same reason, a SESSION window must emit its rows, and not leave them to the GROUP BY.
	if !o.failed() && joinsBeforeGroups(s) {
		o.in = withSessionRows(o.in)
	}
	if o.failed() {
		return nil
	}
	plain := *s
	plain.With, plain.Where, o.base = nil, o.in.Where, o.in
	// A row can reach the join before its count does. A division by that count must then give null,
	// and not stop the job.
	s = nullAtZero(isCountingSubquery).Select(&plain)
	if hasGroups(s) {
		s = o.afterGroups(spelledOut(c.Builder, s, o.in.Names))
	}
	if o.failed() {
		return nil
	}
	s.Items, s.Where = o.named(o.in.Names.SpreadRows(c.Binder, s.Items)), o.filter(s.Where)
	o.filtered = true
	s = syntax.Rewriter(o.replace).Select(s)
	if o.failed() {
		return nil
	}
	o.refuseOver(s)
	if o.failed() {
		return nil
	}
	// Rule out the join orders in which a subquery would see, and might fail for, rows that ON drops.
	keepGuardsOfSubqueries(o)
	s.From = c.checked.from(o.in)
	return c.block(q.Name, s)
}

// refuseOver refuses a window function that needs the event time, which the joins have removed.
func (o *enclosing) refuseOver(s *syntax.Select) {
	for _, e := range s.WindowCalls {
		if by := e.Frame.By; e.Over == nil && by != nil &&
			relation.TimingOf(o.base.Names.Try(by[0].Expr), o.base.Names.Columns).Known {
			o.c.Unsupported(e.Pos, "OVER in a query with a subquery", "compute OVER in a view, and apply the subquery to that")
		}
	}
}

// inputOf checks the FROM of s, which may be absent. It returns nil after an error.
func inputOf(c *checker, q clause.Context, s *syntax.Select) *clause.Input {
	if s.From == nil {
		return &clause.Input{Relation: &relation.Relation{Pos: s.Pos}, Names: clause.NewScope("", nil), Where: s.Where}
	}
	return c.input(q, s.From)
}

// failed reports whether the rewrite must stop, because of an error or a limit of the script.
func (o *enclosing) failed() bool {
	return o.in == nil || len(o.c.Errors) > o.earlier || o.c.Exhausted()
}

// joinsBeforeGroups reports whether s needs a subquery for each row of its input.
func joinsBeforeGroups(s *syntax.Select) bool {
	return !hasGroups(s) || s.Where.Contains(syntax.IsSubquery) ||
		s.Contains(func(e *syntax.Expr) bool { return isGroupAggregate(e) && e.Contains(syntax.IsSubquery) })
}

// named gives each subquery of the SELECT list that has no alias the default name for its position,
// such as EXPR$2. Otherwise it would get the name of the joined column that replaces it.
func (o *enclosing) named(items []syntax.Item) []syntax.Item {
	result, position := slices.Clone(items), 0
	for i, item := range items {
		if item.Expr.Kind == syntax.Star {
			position += len(o.in.Names.Of(item.Expr.Table))
			continue
		}
		if syntax.IsSubquery(item.Expr) && item.Alias.Text == "" {
			result[i].Alias.Text = fmt.Sprint(bind.Unnamed, position)
		}
		position++
	}
	return result
}

// filter joins the subqueries of where, and returns the conditions that remain. A condition that is
// only IN, EXISTS or NOT EXISTS becomes a semi or an anti join.
func (o *enclosing) filter(where *syntax.Expr) *syntax.Expr {
	var rest []*syntax.Expr
	for _, e := range syntax.SplitAnd(where) {
		// The parser gives x IN (SELECT ...) as a subquery with the text "=". NOT IN is no anti
		// join, because a null in the subquery keeps it from being true.
		switch {
		case syntax.IsSubquery(e) && (e.Text == syntax.Exists || e.Text == "="):
			e = o.restrict(e, syntax.Semi)
		case syntax.IsCallOf(e, "NOT") && syntax.IsSubquery(e.Args[0]) && e.Args[0].Text == syntax.Exists:
			e = o.restrict(e.Args[0], syntax.Anti)
		}
		if e != nil {
			rest = append(rest, syntax.Rewriter(o.replace).Expr(e))
		}
	}
	return syntax.AllOf(rest)
}

// restrict applies the subquery e as a semi or an anti join, and returns nil. The exception is a
// lookup or an aggregate without GROUP BY, whose single row openSubquery has joined already.
// restrict then adds no join, and returns the condition that WHERE must check instead.
func (o *enclosing) restrict(e *syntax.Expr, joinType string) *syntax.Expr {
	switch s := openSubquery(o, e); {
	case s == nil:
	case s.present == nil:
		o.join(joinType, s.rows.where(s.comparisons()...))
	case joinType == syntax.Anti:
		return syntax.CallAt(e.Pos, "NOT", s.value())
	default:
		return s.value()
	}
	return nil
}

// replace is the syntax.Rewriter that joins each subquery once, and puts the expression for its
// value in its place. After an error, that value is NULL.
func (o *enclosing) replace(e *syntax.Expr) *syntax.Expr {
	o.branches.note(e, nil)
	if !syntax.IsSubquery(e) {
		return nil
	}
	if o.replaced[e.Query] == nil {
		o.replaced[e.Query] = syntax.LiteralAt(e.Pos, types.Null, "NULL")
		around := o.readIf
		o.readIf = o.branches[e.Query]
		if s := openSubquery(o, e); s != nil {
			o.replaced[e.Query] = s.value()
			o.warnOfRewrites(s)
		}
		o.readIf = around
	}
	return o.replaced[e.Query]
}

// warnOfRewrites warns of a query such as SELECT price / (SELECT SUM(price) FROM bids) FROM bids. s
// is the subquery that has just been joined. It warns if s is an aggregate without GROUP BY that is
// used outside WHERE, all rows of the enclosing query share its value, and the number of those rows
// grows with a stream. Each change of the value then rewrites ever more results. A query that runs
// once gets no warning.
func (o *enclosing) warnOfRewrites(s *subquery) {
	if o.failed() || o.c.RunsOnce || !o.filtered || s.present == nil || s.rows.lookup != nil {
		return
	}

	if j := o.in.Join; j != nil && j.Broadcast && j.On == nil && j.Left.Grows() {
		o.c.Warnf(s.expr.Pos, "each change of this value rewrites all earlier results, so ten times the rows "+
			"can cost a hundred times the work; use OVER for the value so far, or write it to a table of its own")
	}
}

// join joins the input with the rows of a subquery.
func (o *enclosing) join(joinType string, rows correlation) {
	switch {
	case o.failed():
	case o.in.Window != nil && o.in.Window.NeedsGroup():
		o.c.Unsupported(rows.at, "a subquery between "+o.in.Window.Kind+" and its GROUP BY",
			"put it into a view before the window")
	default:
		alias := o.in.Alias
		if o.in = o.joined(o.q, o.in, joinType, rows); o.in != nil {
			// Keep the alias of the input, so that a STATE_TTL hint which names it also applies to
			// the join with the next subquery.
			o.in.Alias = alias
			o.guardJoin() // tells the join under which conditions its value is read (o.readIf)
		}
	}
}

// joined returns a join of left and rows, or nil after an error.
func (o *enclosing) joined(q clause.Context, left *clause.Input, joinType string, rows correlation) *clause.Input {
	q.Where = nil // the join must take no conditions from the query's WHERE
	if rows.lookup != nil {
		return o.c.lookUp(q, left, joinType, rows)
	}
	return o.c.join(q, &syntax.Join{
		Pos: rows.at, Type: joinType, Left: o.c.checked.from(left), Right: o.c.checked.from(rows.in),
		On: syntax.AllOf(rows.conditions),
	})
}

// afterGroups joins the subqueries that s needs before it aggregates. If others remain, it makes
// the groups the input, and returns the rest of s as a query over them.
func (o *enclosing) afterGroups(s *syntax.Select) *syntax.Select {
	replace := syntax.Rewriter(o.replace)
	s.Where = o.filter(s.Where)
	s.GroupBy = replace.List(s.GroupBy)
	s = syntax.Rewriter(func(e *syntax.Expr) *syntax.Expr {
		if isGroupAggregate(e) {
			return replace.Expr(e)
		}
		return o.replaced[e.Query]
	}).Select(s)
	if o.failed() || !s.Contains(syntax.IsSubquery) {
		return s
	}
	keepGuardsOfSubqueries(o)
	groups := newDerivedTable(o.c, o.in.Names)
	rest := &syntax.Select{
		Pos: s.Pos, Hints: s.Hints, Distinct: s.Distinct, Items: s.Items, Where: s.Having, Order: s.Order,
	}
	// Name each aggregate after its alias, as a query without the subquery does. Its state is
	// stored under that name.
	for i, item := range rest.Items {
		if isGroupAggregate(item.Expr) {
			rest.Items[i].Expr = groups.addAs(item.Expr, item.Alias.Text)
		}
	}
	rest = syntax.Rewriter(groups.addGroupValue).Select(rest)
	s.Distinct, s.Having, s.Order = false, nil, nil
	o.readGroups(s, groups)
	return rest
}

// addGroupValue is the syntax.Rewriter that moves into t what the grouping query can compute: the
// aggregates, and the expressions that read only plain columns, which must be those of GROUP BY. An
// expression that mixes in an aggregate, a subquery, OVER or a column of t stays in the outer
// query, and only its operands move.
func (t *derivedTable) addGroupValue(e *syntax.Expr) *syntax.Expr {
	staysOutside := func(e *syntax.Expr) bool {
		return t.has(e) || syntax.IsSubquery(e) || isGroupAggregate(e) || syntax.IsWindowFunction(e)
	}
	if isGroupAggregate(e) || e.Contains(syntax.IsColumnName) && !e.Contains(staysOutside) {
		return t.add(e)
	}
	return nil
}

// readGroups makes the groups of s the input. Subqueries can still name the columns of GROUP BY.
func (o *enclosing) readGroups(s *syntax.Select, groups *derivedTable) {
	for _, e := range s.GroupBy {
		if syntax.IsColumnName(e) {
			groups.add(e)
		}
	}
	s.Items, s.From, s.Grouped = groups.list(s.Pos), o.c.checked.from(o.in), true
	if o.in = groups.input(o.c.query(o.q.Name, s), o.in.Alias); o.in == nil {
		return
	}
	columns := o.in.Names.Columns
	names := relation.NamesOf(columns)
	for _, original := range groups.source.Columns {
		if i := slices.Index(names, groups.names[original.Read.Text]); i >= 0 {
			key := columns[i]
			key.Name, key.Table, key.Qualified = original.Name, original.Table, original.Qualified
			columns = append(columns, key)
		}
	}
	o.in.Names, o.base = clause.ScopeOf(columns), o.in
}
