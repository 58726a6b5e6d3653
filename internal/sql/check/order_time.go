package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// inTimeOrder returns the rows of a query with ORDER BY and without LIMIT, or nil after an error. It
// numbers all rows in one partition, because that step passes them on in the order of their time.
func inTimeOrder(c *checker, ordered *Relation) *Relation {
	n := *ordered.numbering
	n.Order = new(*n.Order)
	n.Call = &syntax.Expr{Kind: syntax.Call, Pos: n.Pos, Text: "ROW_NUMBER"}
	n.number = len(n.candidates.Columns)
	n.candidates = new(*n.candidates)
	n.candidates.Columns = append(slices.Clip(n.candidates.Columns), Column{Name: "order$", Field: "order$"})

	numbered := *ordered
	numbered.numbering = &n
	if r := withoutLimit(c, &numbered); r != nil && n.Offset == 0 {
		return r
	}

	c.Unsupported(n.Pos, "ORDER BY without LIMIT",
		"add LIMIT, order a stream by its ascending event time alone, or sort the last query of weir sql --final")
	return nil
}
