package relation

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/tabledef"
	"github.com/weirstream/weir/internal/sql/types"
)

// Unnest repeats each row for the elements of an ARRAY or a MAP.
type Unnest struct {
	// Parent is the input whose rows are repeated.
	Parent *Side
	Alias  string
	// Lookup is set if the rows of a database take the place of the elements.
	Lookup *Lookup

	// Collection computes the ARRAY or the MAP from a row of the parent.
	Collection *expr.Expr
	// Outer keeps a row without elements.
	Outer bool
}

// Rows returns the list of the results for one record of the parent.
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

// pairsOf returns the field and the value of each column.
func pairsOf(columns []Column) (pairs []*expr.Expr) {
	for _, c := range columns {
		pairs = append(pairs, expr.StringLiteral(c.Field), c.Value)
	}
	return pairs
}

// LookupPrefix begins the field of each column that a Lookup reads.
const LookupPrefix = "r_"

// Lookup finds the rows of a jdbc table for each row of the parent of an Unnest.
type Lookup struct {
	Table *tabledef.Table
	// By has the compared columns by Name, each with the Value that it must equal.
	By []Column
	// On has the further conditions, and may be nil.
	On *expr.Expr
	// Outer is true for LEFT JOIN, and Unique if By covers the PRIMARY KEY.
	Outer, Unique bool

	// Used has the names of the columns that the query reads.
	Used map[string]bool
}

// Columns returns the columns to read from the database.
func (k *Lookup) Columns() []syntax.ColumnDef {
	return slices.DeleteFunc(slices.Clone(k.Table.Fields), func(c syntax.ColumnDef) bool { return !k.Used[c.Name.Text] })
}
