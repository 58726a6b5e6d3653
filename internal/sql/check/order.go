package check

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// numbering is the ROW_NUMBER or the ORDER BY of a query, before a limit makes a Rank of it.
type numbering struct {
	*syntax.Order
	// candidates has the SELECT list, and then the further values of partition and by.
	candidates *Relation
	// unlimited is the result of withoutLimit.
	unlimited *Relation
	// partition and by have indexes of its columns.
	partition, by []int
	// number is the index of ROW_NUMBER, or -1.
	number int
	ttl    string
	// ranks has the result for each limit.
	ranks map[int]*Relation
}

const useLimit = "select it as a column of a subquery, and add WHERE rn <= 10 around that; or use QUALIFY"

// numbering adds the values that s sorts by to the columns of r. It returns nil if s has no order.
func (c *checker) numbering(r *Relation, names scope, s *syntax.Select) *numbering {
	n := &numbering{Order: s.Order, number: -1, ranks: map[int]*Relation{}}
	for i, column := range r.Columns {
		if column.over == nil {
			continue
		}
		if n.Order != nil || s.Distinct {
			c.Unsupported(column.over.Pos, "ROW_NUMBER beside DISTINCT or another ROW_NUMBER",
				"use a subquery, or the alias in QUALIFY")
		}
		n.Order, n.number = column.over, i
	}
	if n.Order == nil || !c.admit(n.Pos, len(n.Partition)+len(n.By)) {
		return nil
	}
	names.selected = r.Columns
	for _, e := range n.Partition {
		n.partition = append(n.partition, r.columnFor(c.storable(c.bind(&names, e))))
	}
	for _, key := range n.By {
		value := c.storable(c.sortValue(&names, key.Expr, n.number < 0))
		if value.Type.IsNested() {
			c.Errorf(key.Expr.Pos, "a value of type %s has no order; sort by its parts", value.Type)
		}
		n.by = append(n.by, r.columnFor(value))
	}
	if s.Distinct && len(r.Columns) > len(names.selected) {
		c.Errorf(n.Pos, "with DISTINCT, ORDER BY takes only columns of the SELECT list")
	}
	return n
}

// sortValue checks an entry of ORDER BY. That of a query prefers aliases, and takes positions.
func (c *checker) sortValue(names *scope, e *syntax.Expr, ofQuery bool) *Expr {
	switch aliases := namesOf(names.selected); {
	case ofQuery && e.Kind == syntax.Literal && e.Type.IsInteger():
		return c.atPosition(e, names.selected, "ORDER BY")
	case ofQuery && e.Kind == syntax.Column && e.Table.Text == "" && len(matches(e.Name, aliases)) == 1:
		return names.selected[matches(e.Name, aliases)[0]].Value
	}
	return c.bind(names, e)
}

// atPosition returns the value of the column whose number is e.
func (b *builder) atPosition(e *syntax.Expr, columns []Column, clause string) *Expr {
	if n, _ := strconv.Atoi(e.Text); n >= 1 && n <= len(columns) {
		return b.place(e.Pos, columns[n-1].Value)
	}
	return b.fail(e.Pos, "%s %s names no column of the SELECT list, expected 1 to %d", clause, e.Text, len(columns))
}

// columnFor returns the index of a column with a value, which it adds if there is none.
func (r *Relation) columnFor(value *Expr) int {
	if i := slices.IndexFunc(r.Columns, func(c Column) bool { return c.over == nil && sameText(c.Value, value) }); i >= 0 {
		return i
	}
	r.Columns = append(r.Columns, Column{Name: "by$" + shortHash(value.Text), Value: value})
	return len(r.Columns) - 1
}

// limited applies the LIMIT of r, which may be nil. It leaves a ROW_NUMBER to the reader of r.
func (c *checker) limited(r *Relation) *Relation {
	if r == nil || r.numbering == nil || r.numbering.number >= 0 {
		return r
	}
	if r.numbering.Limit == syntax.NoLimit {
		return inTimeOrder(c, r)
	}
	ranked := c.rank(r, r.numbering.Limit+r.numbering.Offset)
	if ranked == nil {
		return nil
	}
	result := c.selectAll(ranked, "")
	if n := r.numbering; n.Offset > 0 {
		result.Query.Where = c.apply(n.Pos, ">", ranked.Rank.number, intLiteral(n.Offset))
	}
	c.project(result, ranked.Columns)
	return result
}

// complete is limited for a reader that has no WHERE.
func (c *checker) complete(r *Relation) *Relation {
	if r != nil && r.sessionRows != nil {
		return r.sessionRows()
	}
	if r != nil && r.pending != nil {
		c.refuseUngrouped(r.Pos, r.pending.window)
		return nil
	}
	r = c.limited(r)
	if r != nil && r.numbering != nil {
		if all := withoutLimit(c, r); all != nil {
			return all
		}
		c.Unsupported(r.numbering.Pos, "ROW_NUMBER without a limit", useLimit)
		return nil
	}
	return r
}

// limitBy applies the limit that where puts on the ROW_NUMBER of r, whose columns are in names. It
// returns the result, or nil after an error, and the conditions that remain.
func (c *checker) limitBy(r *Relation, names *scope, where *syntax.Expr) (ranked *Relation, rest *syntax.Expr) {
	limit, number := syntax.NoLimit, r.Columns[r.numbering.number].read
	for _, e := range splitAnd(where) {
		if e.Contains(func(e *syntax.Expr) bool {
			return isSubquery(e) || isColumnName(e) && names.isOutOfReach(c.binder, e)
		}) {
			rest = allOf(append(splitAnd(rest), e))
			continue
		}
		bound, implied := c.bind(names, e), true
		if bound.has(hasError) {
			return nil, nil
		}
		for _, condition := range c.conjuncts(bound) {
			most, exact := upperLimit(condition, number)
			limit, implied = min(limit, most), implied && exact
		}
		if !implied && rest != nil {
			rest = &syntax.Expr{Kind: syntax.Call, Pos: e.Pos, Text: "AND", Args: []*syntax.Expr{rest, e}}
		} else if !implied {
			rest = e
		}
	}
	if limit == syntax.NoLimit {
		return c.complete(r), where
	}
	return c.rank(r, limit), rest
}

// upperLimit returns the greatest number that passes e, and whether all from 1 up to it pass.
func upperLimit(e, number *Expr) (most int, exact bool) {
	if e.Op != Call || mirrored[e.Name] == "" {
		return syntax.NoLimit, false
	}
	op, subject, literal := e.Name, e.Args[0], e.Args[1]
	if subject.Op == Literal {
		op, subject, literal = mirrored[op], literal, subject
	}
	switch n, err := strconv.Atoi(literal.Text); {
	case err != nil, !sameText(subject, number), op[0] == '>':
		return syntax.NoLimit, false
	case op == "<":
		return max(n, 1) - 1, true
	default:
		return n, op == "<=" || n == 1
	}
}

// qualifyAlias names a ROW_NUMBER that is written in QUALIFY.
const qualifyAlias = "rank$"

// qualifyPrefix begins the names of the other values that only QUALIFY reads.
const qualifyPrefix = "qualify$"

// qualify checks a query with QUALIFY as a subquery with WHERE around it.
func (c *checker) qualify(name string, s *syntax.Select) *Relation {
	inner := *s
	inner.Qualify, inner.Items = nil, slices.Clone(s.Items)
	condition := selectNumbers(s.Qualify, &inner)
	numbered := c.block(name, &inner)
	if numbered == nil {
		return nil
	}
	if numbered.numbering == nil {
		c.Errorf(s.Qualify.Pos, "QUALIFY needs a function with OVER (...); use WHERE or HAVING for other conditions")
		return nil
	}
	ranked, rest := c.limitBy(numbered, newScope("", numbered.Columns), condition)
	if ranked == nil {
		return nil
	}
	r := c.selectAll(ranked, "")
	r.Columns = r.Columns[:len(r.Columns)-len(inner.Items)+len(s.Items)]
	c.where(r, newScope("", ranked.Columns), rest, "QUALIFY")
	c.project(r, ranked.Columns)
	return r
}

// selectNumbers moves each ROW_NUMBER of e to the items of s, and returns e with its alias instead.
func selectNumbers(e *syntax.Expr, s *syntax.Select) *syntax.Expr {
	if e.Over != nil {
		alias := syntax.Name{Pos: e.Pos, Text: qualifyAlias}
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

// sorted returns the candidates of an ORDER BY. The last column lists the values to sort by.
func (c *checker) sorted(r *Relation) *Relation {
	n, all := r.numbering, r.numbering.candidates
	var values []*Expr
	for _, i := range n.by {
		values = append(values, all.Columns[i].Value)
	}
	all.Columns = append(all.Columns[:len(r.Columns)], Column{Name: "order$", Value: c.apply(n.Pos, "ROW", values...)})
	return all
}
