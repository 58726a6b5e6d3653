package joins

import (
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// pickOf checks which match the lookup def takes, and returns nil if it takes them all. names has
// the columns of both sides. Matches that tie are ordered by key, which has the columns of the
// table's unique key.
func pickOf(b *clause.Builder, def *syntax.Join, names *clause.Scope, key []relation.Column) *relation.Pick {
	if def.Pick == nil {
		return nil
	}
	if def.Pick.Exists {
		return &relation.Pick{Exists: true}
	}

	pick := new(relation.Pick)
	for _, entry := range def.Pick.By {
		value := b.PerRow(b.Bind(names, entry.Expr), "ORDER BY")
		if !value.Repeatable() {
			b.Unsupported(entry.Expr.Pos, "your function, a clock or a random value in the ORDER BY of a lookup",
				"compute it as a column of a view, and sort by that column")
		}
		pick.By = append(pick.By, b.Terms(value, entry)...)
	}
	for _, column := range key {
		isSorted := func(t relation.Term) bool { return expr.SameText(t.Value, column.Read) }
		// Not every composite type has an order. The verb itself breaks the ties that remain.
		if !column.Read.Type.IsComposite() && !slices.ContainsFunc(pick.By, isSorted) {
			pick.By = append(pick.By, relation.Term{Value: column.Reference()})
		}
	}
	return pick
}

// keyColumns returns those of carried that hold the unique key of table, in the order of that key.
// carried has an element for each column of table. A view may lack some parts of its key.
func keyColumns(table *clause.Input, carried []relation.Column) (key []relation.Column) {
	side := relation.Side{Columns: table.Names.Columns}
	for _, part := range table.Key {
		if i := slices.IndexFunc(side.Columns, func(c relation.Column) bool { return side.Holds(c.Read, part) }); i >= 0 {
			key = append(key, carried[i])
		}
	}
	return key
}
