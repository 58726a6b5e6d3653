package relation

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// Unnest emits each input row once for each element of an ARRAY or a MAP.
type Unnest struct {
	// Parent is the input whose rows are repeated.
	Parent *Side
	// Alias names the elements, and becomes a part of the operator's name.
	Alias string
	// Lookup is set for a lookup join with a database. Each row is then repeated for its matching
	// database rows, and Collection is not used.
	Lookup *Lookup

	// Collection computes the ARRAY or the MAP from a row of the parent.
	Collection *expr.Expr
	// Outer is true if a row without elements still has one result, as in a LEFT JOIN.
	Outer bool
}

// Rows returns the expression that computes the list of results for one record of the parent.
func (u *Unnest) Rows() *expr.Expr {
	outer := "FALSE"
	if u.Outer {
		outer = "TRUE"
	}
	args := append([]*expr.Expr{
		u.Collection, expr.New(expr.Literal, outer, types.Of(types.Boolean)),
	}, pairsOf(u.Parent.Carried())...)
	e := expr.New(expr.Call, "UNNEST_ROWS", types.Of(types.Row), args...)
	e.Pos = u.Collection.Pos
	return e
}

// pairsOf returns, in one flat list, the field name and the value of each column.
func pairsOf(columns []Column) (pairs []*expr.Expr) {
	for _, c := range columns {
		pairs = append(pairs, expr.StringLiteral(c.Field), c.Value)
	}
	return pairs
}

// LookupPrefix is put before the name of a database column to name its field in the results.
const LookupPrefix = "r_"

// Lookup finds the rows of a jdbc table for each row of the parent of an Unnest.
type Lookup struct {
	Table *tabledef.Table
	// By has the equalities of the join. In each, Name is a column of the database, and Value is
	// the expression that it must equal.
	By []Column
	// On has the further conditions for a match, and Filter those for a result. Each may be nil.
	On, Filter *expr.Expr
	// Pick and ReadIf are as in Join.
	Pick   *Pick
	ReadIf []*expr.Expr
	// Outer is true for LEFT JOIN, and equals Outer of the Unnest. Unique is true if By covers the
	// PRIMARY KEY. Unless there is a Pick, a second match is then a record error.
	Outer, Unique bool
	// Retry is nil unless a hint asks to repeat a lookup that finds no row.
	Retry *Retry

	// Used has the names of the columns that the query reads.
	Used map[string]bool
}

// Retry tells how often a lookup is repeated at most, and after which pause.
type Retry struct {
	// After is a duration as a pipeline file writes it.
	After string
	Times int
}

// OneAtMost reports whether a row has no more than one result. The rows of a parent that is a table
// then keep their keys. Otherwise the position of the match is added to those keys.
func (k *Lookup) OneAtMost() bool { return k.Unique || k.Pick != nil }

// Columns returns the columns to read from the database.
func (k *Lookup) Columns() []syntax.ColumnDef {
	return slices.DeleteFunc(slices.Clone(k.Table.Fields), func(c syntax.ColumnDef) bool { return !k.Used[c.Name.Text] })
}
