package check

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// This file has the parts from which subqueries are rewritten into plain queries and joins.

// checkedInputs lets a rewritten query read an input that has been checked already.
type checkedInputs map[*syntax.From]*input

// from returns a FROM that stands for in.
func (all checkedInputs) from(in *input) *syntax.From {
	f := &syntax.From{}
	all[f] = in
	return f
}

// open returns a copy of the input of f, which the reader may change.
func (all checkedInputs) open(f *syntax.From, where *syntax.Expr) *input {
	in, names := *all[f], *all[f].names
	in.names, in.where = &names, where
	return &in
}

// derivedTable collects the SELECT list of a query that the script does not have. Only the
// references that add returns can name its columns, and * leaves them out.
type derivedTable struct {
	// qualifier is the alias in those references.
	qualifier string
	// source has the columns that the items read.
	source *scope
	items  []syntax.Item
	// names has the name of each item by its canonical text.
	names map[string]string
	taken fieldSet
}

// derivedMark starts the qualifier of a derivedTable.
const derivedMark = "$derived"

func newDerivedTable(c *checker, source *scope) *derivedTable {
	c.derivedTables++
	qualifier := fmt.Sprint(derivedMark, c.derivedTables)
	return &derivedTable{qualifier: qualifier, source: source, names: map[string]string{}, taken: fieldSet{}}
}

// add selects e, and returns a reference to it. The name of the column follows from the meaning of
// e, so that stored rows do not depend on the order of the calls.
func (t *derivedTable) add(e *syntax.Expr) *syntax.Expr {
	bound := t.source.try(e)
	if bound.has(hasError) { // e has a subquery, or the query will report the error
		return t.addAs(e, "value$")
	}
	if t.names[bound.Text] == "" {
		t.names[bound.Text] = t.addAs(e, cmp.Or(bound.column, "value$"+shortHash(bound.Text))).Name.Text
	}
	return columnAt(e.Pos, t.qualifier, t.names[bound.Text])
}

// addAs is add with a given name.
func (t *derivedTable) addAs(e *syntax.Expr, name string) *syntax.Expr {
	if len(t.items) <= maxColumns { // beyond that, the query is refused
		name = t.taken.claim(name)
	}
	t.items = append(t.items, syntax.Item{Expr: e, Alias: syntax.Name{Pos: e.Pos, Text: name}})
	return columnAt(e.Pos, t.qualifier, name)
}

// has reports whether e is a reference to a column of t.
func (t *derivedTable) has(e *syntax.Expr) bool {
	return e.Kind == syntax.Column && e.Table.Text == t.qualifier
}

// list returns the SELECT list, which is sorted and never empty.
func (t *derivedTable) list(at syntax.Pos) []syntax.Item {
	if t.items == nil {
		t.addAs(literalAt(at, types.Int, "1"), "present")
	}
	return slices.SortedFunc(slices.Values(t.items), func(a, b syntax.Item) int {
		return cmp.Compare(a.Alias.Text, b.Alias.Text)
	})
}

// input returns the result r of the query as an input. It is nil if r is.
func (t *derivedTable) input(r *Relation, alias string) *input {
	if r == nil {
		return nil
	}
	columns, taken := slices.Clone(r.Columns), fieldSet{}
	for i, c := range columns {
		columns[i].Name, columns[i].table, columns[i].qualified = taken.claim(c.Name), t.qualifier, true
	}
	return &input{Relation: r, names: scopeOf(columns), alias: alias}
}

// withoutDerived returns the names that a script can use.
func withoutDerived(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return strings.HasPrefix(name, derivedMark) || strings.HasPrefix(name, qualifyPrefix) || name == qualifyAlias
	})
}

// try checks e without reporting an error.
func (s *scope) try(e *syntax.Expr) *Expr {
	trial := binder{Report: &syntax.Report{}}
	return trial.bind(s, e)
}

// knows reports whether the syntax.Column e names a table or a column of s.
func (s *scope) knows(e *syntax.Expr) bool {
	if e.Table.Text == "" {
		return matches(e.Name, s.names) != nil || matches(e.Name, namesOf(s.selected)) != nil
	}
	return matches(e.Table, s.tables) != nil || matches(e.Table, s.names) != nil
}

func columnAt(at syntax.Pos, table, name string) *syntax.Expr {
	exact := func(text string) syntax.Name { return syntax.Name{Pos: at, Text: text, Quoted: true} }
	return &syntax.Expr{Kind: syntax.Column, Pos: at, Table: exact(table), Name: exact(name)}
}

func literalAt(at syntax.Pos, kind types.Kind, text string) *syntax.Expr {
	return &syntax.Expr{Kind: syntax.Literal, Pos: at, Type: types.Of(kind), Text: text}
}

func callAt(at syntax.Pos, name string, args ...*syntax.Expr) *syntax.Expr {
	return &syntax.Expr{Kind: syntax.Call, Pos: at, Text: name, Args: args}
}

// allOf returns the AND of conditions, or nil if there are none.
func allOf(conditions []*syntax.Expr) (all *syntax.Expr) {
	for _, e := range conditions {
		if all != nil {
			e = callAt(e.Pos, "AND", all, e)
		}
		all = e
	}
	return all
}

func isCallOf(e *syntax.Expr, name string) bool { return e.Kind == syntax.Call && e.Text == name }

func isColumnName(e *syntax.Expr) bool { return e.Kind == syntax.Column }

func isSubquery(e *syntax.Expr) bool { return e.Kind == syntax.Subquery }

func isWindowFunction(e *syntax.Expr) bool { return e.Over != nil || e.Frame != nil }

func isGroupAggregate(e *syntax.Expr) bool {
	f := function.Find(e.Text)
	return e.Kind == syntax.Call && !isWindowFunction(e) && f != nil && f.Aggregate != ""
}

// hasGroups reports whether s aggregates its input.
func hasGroups(s *syntax.Select) bool {
	return s.Grouped || s.Having != nil || s.Contains(isGroupAggregate)
}

// spelledOut returns s with an alias for each item, and with expressions in place of *, and of the
// aliases and positions in other clauses. The items can then move to another query.
func spelledOut(b *builder, s *syntax.Select, names *scope) *syntax.Select {
	list := selectList{builder: b, names: names}
	for _, item := range s.Items {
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
		if isWindowFunction(item.Expr) {
			result.Items[i].Expr = syntax.Rewriter(list.byAlias).Expr(item.Expr)
		}
	}
	return &result
}

// selectList finds the items to which other clauses refer.
type selectList struct {
	*builder
	names   *scope
	items   []syntax.Item
	aliases []string
}

func (l *selectList) add(item syntax.Item) {
	switch e := item.Expr; {
	case e.Kind != syntax.Star:
		if isColumnName(e) {
			item.Alias.Text = cmp.Or(item.Alias.Text, l.names.try(e).column)
		}
		item.Alias.Text = cmp.Or(item.Alias.Text, e.Name.Text, fmt.Sprint(unnamed, len(l.items)))
		l.items, l.aliases = append(l.items, item), append(l.aliases, item.Alias.Text)
	case len(l.items) <= maxColumns && l.names.isTable(l.binder, e.Table):
		for _, c := range l.names.of(e.Table) {
			l.add(syntax.Item{Expr: columnAt(e.Pos, c.table, c.Name)})
		}
	}
}

// repeat returns item i for a further use, which counts towards the limit of the script.
func (l *selectList) repeat(i int, at syntax.Pos) *syntax.Expr {
	const weightOfPart = 64
	weight := 0
	l.items[i].Expr.Contains(func(*syntax.Expr) bool {
		weight += weightOfPart
		return l.exhausted()
	})
	if !l.spend(at, weight) {
		return literalAt(at, types.Null, "NULL")
	}
	return l.items[i].Expr
}

// named returns the item whose alias is e, or nil.
func (l *selectList) named(e *syntax.Expr) *syntax.Expr {
	if !isColumnName(e) || e.Table.Text != "" {
		return nil
	}
	if found := matches(e.Name, l.aliases); len(found) == 1 {
		return l.repeat(found[0], e.Pos)
	}
	return nil
}

// byAlias is named where a column hides an alias.
func (l *selectList) byAlias(e *syntax.Expr) *syntax.Expr {
	if isColumnName(e) && l.names.knows(e) {
		return e
	}
	return l.named(e)
}

// byPosition spells out an entry of a clause that takes the numbers of items.
func (l *selectList) byPosition(e *syntax.Expr, clause string) *syntax.Expr {
	if e.Kind != syntax.Literal || !e.Type.IsInteger() {
		e = syntax.Rewriter(l.byAlias).Expr(e)
	} else if n, _ := strconv.Atoi(e.Text); n >= 1 && n <= len(l.items) {
		e = l.repeat(n-1, e.Pos)
	} else {
		l.atPosition(e, make([]Column, len(l.items)), clause) // reports the error
	}
	if e.Kind == syntax.Literal && e.Type.IsInteger() { // the item must not count as a position again
		return callAt(e.Pos, "+", e)
	}
	return e
}
