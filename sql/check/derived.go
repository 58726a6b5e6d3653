package check

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// This file has the building blocks with which subqueries and OVER are rewritten into plain queries
// and joins. A rewrite generates syntax trees, and has them checked as if the user had written
// them.

// checkedInputs lets a rewritten query read an input that has been checked already.
type checkedInputs map[*syntax.From]*clause.Input

// from returns a FROM that stands for in.
func (all checkedInputs) from(in *clause.Input) *syntax.From {
	f := &syntax.From{}
	all[f] = in
	return f
}

// open returns a copy of the input of f, with the given WHERE. The caller may modify the copy.
func (all checkedInputs) open(f *syntax.From, where *syntax.Expr) *clause.Input {
	in, names := *all[f], *all[f].Names
	in.Names, in.Where = &names, where
	return &in
}

// derivedTable collects the SELECT list of a query that a rewrite generates. The rewrite passes an
// expression such as b.price + 1 to add, and uses the returned column reference in its place. Only
// those references can name the columns, and * leaves them out.
type derivedTable struct {
	// qualifier is the alias in those references.
	qualifier string
	// source has the columns that the items read.
	source *clause.Scope
	items  []syntax.Item
	// names maps the canonical text of each item (expr.Expr.Text) to the name of its column. taken
	// has the names in use.
	names map[string]string
	taken relation.FieldSet
}

func newDerivedTable(c *checker, source *clause.Scope) *derivedTable {
	c.derivedTables++
	qualifier := fmt.Sprint(bind.DerivedMark, c.derivedTables)
	return &derivedTable{qualifier: qualifier, source: source, names: map[string]string{}, taken: relation.FieldSet{}}
}

// add selects e, and returns a reference to it. The name of the column is that of the column which
// e reads, or else a hash of the canonical text of e. The names in stored rows thus do not depend
// on the order in which add is called.
func (t *derivedTable) add(e *syntax.Expr) *syntax.Expr {
	bound := t.source.Try(e)
	if bound.Has(expr.HasError) { // e has a subquery, or the query will report the error
		return t.addAs(e, "value$")
	}
	if t.names[bound.Text] == "" {
		t.names[bound.Text] = t.addAs(e, cmp.Or(bound.Column, "value$"+expr.ShortHash(bound.Text))).Name.Text
	}
	return syntax.ColumnAt(e.Pos, t.qualifier, t.names[bound.Text])
}

// addAs selects e under the given name, and returns a reference to it.
func (t *derivedTable) addAs(e *syntax.Expr, name string) *syntax.Expr {
	// Claim makes the name unique. A query with too many columns is refused later, and needs none.
	if len(t.items) <= clause.MaxColumns {
		name = t.taken.Claim(name)
	}
	t.items = append(t.items, syntax.Item{Expr: e, Alias: syntax.Name{Pos: e.Pos, Text: name}})
	return syntax.ColumnAt(e.Pos, t.qualifier, name)
}

// has reports whether e is a reference to a column of t.
func (t *derivedTable) has(e *syntax.Expr) bool {
	return e.Kind == syntax.Column && e.Table.Text == t.qualifier
}

// list returns the SELECT list, which is sorted and never empty.
func (t *derivedTable) list(at syntax.Pos) []syntax.Item {
	if t.items == nil {
		t.addAs(syntax.LiteralAt(at, types.Int, "1"), "present")
	}
	return slices.SortedFunc(slices.Values(t.items), func(a, b syntax.Item) int {
		return cmp.Compare(a.Alias.Text, b.Alias.Text)
	})
}

// input returns the result r of the query as an input. It is nil if r is.
func (t *derivedTable) input(r *relation.Relation, alias string) *clause.Input {
	if r == nil {
		return nil
	}
	columns, taken := slices.Clone(r.Columns), relation.FieldSet{}
	for i, c := range columns {
		columns[i].Name, columns[i].Table, columns[i].Qualified = taken.Claim(c.Name), t.qualifier, true
	}
	return &clause.Input{Relation: r, Names: clause.ScopeOf(columns), Alias: alias}
}

// isGroupAggregate reports whether e is a call such as SUM(x) without OVER.
func isGroupAggregate(e *syntax.Expr) bool {
	f := function.Find(e.Text)
	return e.Kind == syntax.Call && !syntax.IsWindowFunction(e) && f != nil && f.Aggregate != ""
}

// hasGroups reports whether s aggregates its input.
func hasGroups(s *syntax.Select) bool {
	return s.Grouped || s.Having != nil || s.Contains(isGroupAggregate)
}

// spelledOut returns a copy of s in which * is expanded and each item has an alias. Where another
// clause refers to an item by alias or position, it gets the item's expression instead. No clause
// then depends on the SELECT list, so the items can move to another query.
func spelledOut(b *clause.Builder, s *syntax.Select, names *clause.Scope) *syntax.Select {
	list := selectList{Builder: b, names: names}
	for _, item := range names.SpreadRows(b.Binder, s.Items) {
		list.add(item)
	}
	result := *s
	result.Items, result.GroupBy, result.Having = list.items, nil, syntax.Rewriter(list.byAlias).Expr(s.Having)
	for _, e := range s.GroupBy {
		result.GroupBy = append(result.GroupBy, list.byPosition(e, "GROUP BY"))
	}
	if s.Order != nil {
		order := *s.Order
		order.By, result.Order = slices.Clone(order.By), &order
		for i, key := range order.By {
			order.By[i].Expr = cmp.Or(list.named(key.Expr), list.byPosition(key.Expr, "ORDER BY"))
		}
	}
	for i, item := range result.Items {
		if syntax.IsWindowFunction(item.Expr) {
			result.Items[i].Expr = syntax.Rewriter(list.byAlias).Expr(item.Expr)
		}
	}
	return &result
}

// selectList resolves the references of other clauses to the SELECT list, as in GROUP BY 1 or ORDER
// BY total.
type selectList struct {
	*clause.Builder
	// names has the columns of the input. aliases[i] is the alias of items[i].
	names   *clause.Scope
	items   []syntax.Item
	aliases []string
}

// add appends an item with an explicit alias. For *, it appends an item for each column.
func (l *selectList) add(item syntax.Item) {
	switch e := item.Expr; {
	case e.Kind != syntax.Star:
		if syntax.IsColumnName(e) {
			item.Alias.Text = cmp.Or(item.Alias.Text, l.names.Try(e).Column)
		}
		item.Alias.Text = cmp.Or(item.Alias.Text, e.Name.Text, fmt.Sprint(bind.Unnamed, len(l.items)))
		l.items, l.aliases = append(l.items, item), append(l.aliases, item.Alias.Text)
	case len(l.items) <= clause.MaxColumns && l.names.IsTable(l.Binder, e.Table):
		for _, c := range l.names.Of(e.Table) {
			l.add(syntax.Item{Expr: syntax.ColumnAt(e.Pos, c.Table, c.Name)})
		}
	}
}

// repeat returns the expression of item i for a further use. Each use counts towards the script's
// limit of weight, with a fixed estimate for each node of the expression. Beyond that limit the
// result is NULL.
func (l *selectList) repeat(i int, at syntax.Pos) *syntax.Expr {
	const weightOfPart = 64
	weight := 0
	l.items[i].Expr.Contains(func(*syntax.Expr) bool {
		weight += weightOfPart
		return l.Exhausted()
	})
	if !l.Spend(at, weight) {
		return syntax.LiteralAt(at, types.Null, "NULL")
	}
	return l.items[i].Expr
}

// named returns the item whose alias is e, or nil.
func (l *selectList) named(e *syntax.Expr) *syntax.Expr {
	if !syntax.IsColumnName(e) || e.Table.Text != "" {
		return nil
	}
	if found := syntax.MatchNames(e.Name, l.aliases); len(found) == 1 {
		return l.repeat(found[0], e.Pos)
	}
	return nil
}

// byAlias returns the item whose alias is e, or nil. If the input has a column of that name, the
// column wins, and the result is e.
func (l *selectList) byAlias(e *syntax.Expr) *syntax.Expr {
	if syntax.IsColumnName(e) && l.names.Knows(e) {
		return e
	}
	return l.named(e)
}

// byPosition returns the entry e of GROUP BY or ORDER BY with the items of the SELECT list in place
// of their aliases. If e is an integer, it returns the item at that position, counted from 1.
// clause names the clause in an error.
func (l *selectList) byPosition(e *syntax.Expr, clause string) *syntax.Expr {
	if e.Kind != syntax.Literal || !e.Type.IsInteger() {
		e = syntax.Rewriter(l.byAlias).Expr(e)
	} else if n, _ := strconv.Atoi(e.Text); n >= 1 && n <= len(l.items) {
		e = l.repeat(n-1, e.Pos)
	} else {
		l.AtPosition(e, make([]relation.Column, len(l.items)), clause) // reports the error
	}
	// If the item is itself an integer, as in SELECT 5 ... GROUP BY 1, checking the rewritten query
	// would take it for a position. A unary plus prevents that.
	if e.Kind == syntax.Literal && e.Type.IsInteger() {
		return syntax.CallAt(e.Pos, "+", e)
	}
	return e
}
