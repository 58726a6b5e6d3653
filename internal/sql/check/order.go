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

// numberingOf adds the values that s sorts by to the columns of r. It returns nil if s has no order.
func numberingOf(b *builder, r *Relation, names scope, s *syntax.Select) *numbering {
	n := &numbering{Order: s.Order, number: -1, ranks: map[int]*Relation{}}
	for i, column := range r.Columns {
		if column.over == nil {
			continue
		}
		if n.Order != nil || s.Distinct {
			b.Unsupported(column.over.Pos, "ROW_NUMBER beside DISTINCT or another ROW_NUMBER",
				"use a subquery, or the alias in QUALIFY")
		}
		n.Order, n.number = column.over, i
	}
	if n.Order == nil || !b.admit(n.Pos, len(n.Partition)+len(n.By)) {
		return nil
	}
	names.selected = r.Columns
	for _, e := range n.Partition {
		n.partition = append(n.partition, columnFor(r, b.storable(b.bind(&names, e))))
	}
	for _, key := range n.By {
		value := b.storable(sortValue(b, &names, key.Expr, n.number < 0))
		if value.Type.IsNested() {
			b.Errorf(key.Expr.Pos, "a value of type %s has no order; sort by its parts", value.Type)
		}
		n.by = append(n.by, columnFor(r, value))
	}
	if s.Distinct && len(r.Columns) > len(names.selected) {
		b.Errorf(n.Pos, "with DISTINCT, ORDER BY takes only columns of the SELECT list")
	}
	return n
}

// sortValue checks an entry of ORDER BY. That of a query prefers aliases, and takes positions.
func sortValue(b *builder, names *scope, e *syntax.Expr, ofQuery bool) *Expr {
	switch aliases := namesOf(names.selected); {
	case ofQuery && e.Kind == syntax.Literal && e.Type.IsInteger():
		return b.atPosition(e, names.selected, "ORDER BY")
	case ofQuery && e.Kind == syntax.Column && e.Table.Text == "" && len(matches(e.Name, aliases)) == 1:
		return names.selected[matches(e.Name, aliases)[0]].Value
	}
	return b.bind(names, e)
}

// atPosition returns the value of the column whose number is e.
func (b *builder) atPosition(e *syntax.Expr, columns []Column, clause string) *Expr {
	if n, _ := strconv.Atoi(e.Text); n >= 1 && n <= len(columns) {
		return b.place(e.Pos, columns[n-1].Value)
	}
	return b.fail(e.Pos, "%s %s names no column of the SELECT list, expected 1 to %d", clause, e.Text, len(columns))
}

// columnFor returns the index of a column with a value, which it adds if there is none.
func columnFor(r *Relation, value *Expr) int {
	if i := slices.IndexFunc(r.Columns, func(c Column) bool { return c.over == nil && sameText(c.Value, value) }); i >= 0 {
		return i
	}
	r.Columns = append(r.Columns, Column{Name: "by$" + shortHash(value.Text), Value: value})
	return len(r.Columns) - 1
}

// limited applies the LIMIT of r, which may be nil. It leaves a ROW_NUMBER to the reader of r.
func limited(b *builder, r *Relation) *Relation {
	if r == nil || r.numbering == nil || r.numbering.number >= 0 {
		return r
	}
	if r.numbering.Limit == syntax.NoLimit {
		return inTimeOrder(b, r)
	}
	ranked := rank(b, r, r.numbering.Limit+r.numbering.Offset)
	if ranked == nil {
		return nil
	}
	result := b.selectAll(ranked, "")
	if n := r.numbering; n.Offset > 0 {
		result.Query.Where = b.apply(n.Pos, ">", ranked.Rank.number, intLiteral(n.Offset))
	}
	b.project(result, ranked.Columns)
	return result
}

// complete is limited for a reader that has no WHERE.
func complete(b *builder, r *Relation) *Relation {
	if r != nil && r.sessionRows != nil {
		return r.sessionRows()
	}
	if r != nil && r.pending != nil {
		b.refuseUngrouped(r.Pos, r.pending.window)
		return nil
	}
	r = limited(b, r)
	if r != nil && r.numbering != nil {
		if all := withoutLimit(b, r); all != nil {
			return all
		}
		b.Unsupported(r.numbering.Pos, "ROW_NUMBER without a limit", useLimit)
		return nil
	}
	return r
}

// limitBy applies the limit that where puts on the ROW_NUMBER of r, whose columns are in names. It
// returns the result, or nil after an error, and the conditions that remain.
func limitBy(b *builder, r *Relation, names *scope, where *syntax.Expr) (ranked *Relation, rest *syntax.Expr) {
	limit, number := syntax.NoLimit, r.Columns[r.numbering.number].read
	for _, e := range splitAnd(where) {
		if e.Contains(func(e *syntax.Expr) bool {
			return isSubquery(e) || isColumnName(e) && names.isOutOfReach(b.binder, e)
		}) {
			rest = allOf(append(splitAnd(rest), e))
			continue
		}
		bound, implied := b.bind(names, e), true
		if bound.has(hasError) {
			return nil, nil
		}
		for _, condition := range b.conjuncts(bound) {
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
		return complete(b, r), where
	}
	return rank(b, r, limit), rest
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
	ranked, rest := limitBy(c.builder, numbered, newScope("", numbered.Columns), condition)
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
func sorted(b *builder, r *Relation) *Relation {
	n, all := r.numbering, r.numbering.candidates
	var values []*Expr
	for _, i := range n.by {
		values = append(values, all.Columns[i].Value)
	}
	all.Columns = append(all.Columns[:len(r.Columns)], Column{Name: "order$", Value: b.apply(n.Pos, "ROW", values...)})
	return all
}
