package lower

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// In orders JOIN products JOIN makers, each change of an order passes two joins. If the second key
// comes from the product, orders JOIN (products JOIN makers) has the same rows, and an order passes
// one join. The orders are the fact, and the other tables are its dimensions.
//
// This file finds the joins that can move to a dimension, and dimensions_write.go writes that form.
// The decision depends only on the joins and their inputs, so editing a query that reads their
// results does not change the form, and with it the stored state.
// A written join is a join as the script has it, before any move. In the example, the join with
// makers moves to the right input of the join with products, which is called its host.

// joinChain is a series of joins by primary keys. Each is the left input of the next, and has no
// other reader.
type joinChain []chainLink

// chainLink is a join of a chain.
type chainLink struct {
	*relation.Relation
	// host is the position of the join on whose right input this join runs. A join that stays in its
	// place has its own position.
	host int
}

// chainColumn identifies a column by the position of the join that first carries it, and its field
// there.
type chainColumn struct {
	join  int
	field string
}

// chainTo returns the chain that ends with the join r, or nil if none of its joins can move.
//
// It walks upstream along the left inputs. It goes no further than a join whose left input has
// another reader, which needs those results as they are, or whose left side computes a column and
// does not just copy it.
func (l *lowering) chainTo(r *relation.Relation) (chain joinChain) {
	for ; isPlainKeyJoin(r); r = r.Join.Left.Input {
		chain = append(chain, chainLink{Relation: r})
		if len(l.demand.readers[r.Join.Left.Input]) > 1 || !onlyCopies(r.Join.Left) {
			break
		}
	}
	slices.Reverse(chain)

	anyMoves := false
	for i := range chain {
		chain[i].host = chain.hostFor(i)
		anyMoves = anyMoves || chain.moves(i)
	}
	if !anyMoves || !l.keepsAllRows(chain[len(chain)-1].Relation) {
		return nil
	}
	return chain
}

// isPlainKeyJoin reports whether r is a join by a primary key that cannot fail. Only such a join
// may move, because other rows then reach its expressions and could cause new errors. A join
// with CountsChangingRows can fail too: it adds a scalar subquery, for which two rows are an error.
func isPlainKeyJoin(r *relation.Relation) bool {
	j := r.Join
	return j != nil && j.Kind == relation.Tables && !j.CountsChangingRows &&
		!j.Left.Key.CanFail() && !j.On.CanFail() && !j.Filter.CanFail()
}

// keepsAllRows reports whether r is made from tables alone, and none of their rows expire. A
// chain with a stream or a TTL anywhere upstream keeps its joins as the script has them.
func (l *lowering) keepsAllRows(r *relation.Relation) bool {
	return !slices.ContainsFunc(upstream(nil, r), func(in *relation.Relation) bool {
		return !in.Updating || l.expiry.final[in] != ""
	})
}

func onlyCopies(side *relation.Side) bool {
	return !slices.ContainsFunc(side.Carried(), func(c relation.Column) bool { return c.Value.Op != expr.Field })
}

// moves reports whether join i leaves its place, and runs on the right input of an earlier join.
func (c joinChain) moves(i int) bool { return c[i].host != i }

// hostFor returns the position of the join on whose right input join i can run, or i if it must
// stay where it is. The earlier joins must have their hosts.
func (c joinChain) hostFor(i int) int {
	j := c[i].Join
	host := c.keyHost(i)
	switch {
	// No single dimension has the key, or a further condition may read the fact.
	case host < 0, j.On != nil:
		return i
	case j.Type == syntax.Inner && c[host].Join.Type != syntax.Inner:
		// The inner join drops a fact that has no match. Inside the right input of an outer join it
		// would drop only the dimension's row, and the fact would stay, with nulls.
		return i
	}
	return host
}

// keyHost returns the position of the join whose right input has the whole key of join i, or -1.
// The parts must be plain columns, so that the key is null for a fact without that dimension.
func (c joinChain) keyHost(i int) int {
	host := -1
	for _, part := range c[i].Join.KeyParts {
		if part.Left.Op != expr.Field {
			return -1
		}
		column := c.origin(i, part.Left.Name)
		// The part comes from the fact, or from another dimension than the parts before it.
		if c.isLeft(column) || host >= 0 && host != c[column.join].host {
			return -1
		}
		host = c[column.join].host
	}
	return host
}

// isLeft reports whether the left side of its join carries a field.
func (c joinChain) isLeft(column chainColumn) bool {
	hasField := func(carried relation.Column) bool { return carried.Field == column.field }
	return slices.ContainsFunc(c[column.join].Join.Left.Carried(), hasField)
}

// origin returns the column that a field of the written join i copies.
func (c joinChain) origin(i int, field string) chainColumn {
	column := chainColumn{i, field}
	if i == 0 || !c.isLeft(column) {
		return column
	}
	return c.origin(i-1, c[i].Join.Left.Used[field].Value.Name)
}

// spareField returns a field name for the column that is unique in the chain, such as j2_name. It
// is for the operators that have the column only because a join has moved.
func (column chainColumn) spareField() string {
	return fmt.Sprintf("j%d_%s", column.join+1, column.field)
}

// fieldInDimension names a column in the right input of its host.
func (c joinChain) fieldInDimension(column chainColumn) string {
	if c.moves(column.join) {
		return column.spareField()
	}
	return column.field
}

// fieldAfter names a column in the results of the written join i.
func (c joinChain) fieldAfter(i int, column chainColumn) string {
	for _, carried := range c.results(i) {
		if c.origin(i, carried.Field) == column {
			return carried.Field
		}
	}
	return column.spareField()
}

// results returns the columns of the written join i.
func (c joinChain) results(i int) []relation.Column {
	return slices.Concat(c[i].Join.Left.Carried(), c[i].Join.Right.Carried())
}

// earlyColumns returns the columns that arrive early: in the script they come from a join after i,
// but that join has moved to the dimension of join i or of an earlier one. origins identifies them,
// and copies has the entries of a map that passes them on.
func (c joinChain) earlyColumns(i int) (origins []chainColumn, copies []relation.Column) {
	for later := i + 1; later < len(c); later++ {
		if c[later].host > i {
			continue
		}
		for _, carried := range c[later].Join.Right.Carried() {
			column := chainColumn{later, carried.Field}
			read := expr.Stored(carried.Value, expr.Field, column.spareField())
			origins = append(origins, column)
			copies = append(copies, relation.Column{Field: column.spareField(), Value: read})
		}
	}
	return origins, copies
}
