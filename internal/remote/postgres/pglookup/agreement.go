package pglookup

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/dblookup"
)

// Weir checks some conditions again by its own rules (dblookup.Expr.Repeated). If the server had
// other rules, it could withhold a row that Weir would keep. This file decides which of those
// conditions are safe to send.

// plainTypes lists, for each declared kind, the PostgreSQL types whose values Weir reads unchanged.
// It omits types that are rounded or have comparison rules of their own, such as real and char(n).
var plainTypes = map[schema.Kind][]string{
	schema.Bool: {"boolean"}, schema.Int: integerTypes, schema.Date: {"date"},
	schema.String: {"text", "character varying"},
}

// agrees reports whether the server and Weir compute the same result for e. inEquality is true if e
// is only tested for equality or for null. Strings agree only then, because the server orders them
// by a collation. With a nondeterministic collation, such as one that ignores case, even equality
// differs.
func (c *catalog) agrees(e *dblookup.Expr, inEquality bool) bool {
	isPlain := plainTypes[e.Kind] != nil && (inEquality || e.Kind != schema.String)
	switch e.Op {
	case dblookup.Constant, dblookup.Argument:
		return isPlain
	case dblookup.Column:
		read, err := c.column(e.Name)
		return err == nil && isPlain && !read.nondeterministic && slices.Contains(plainTypes[e.Kind], read.typeName)
	case "IS NULL":
		// Both sides agree on whether a column is null, whatever its type, unless it is declared as
		// a string. Such a column may have a composite type on the server. PostgreSQL takes a
		// composite whose fields are all null for null, while Weir sees a string.
		operand := e.Args[0]
		return operand.Op == dblookup.Column && operand.Kind != schema.String || c.agrees(operand, true)
	}

	isEquality := slices.Contains([]string{"=", "<>", "IN", "IS DISTINCT FROM"}, e.Op)
	return !slices.ContainsFunc(e.Args, func(arg *dblookup.Expr) bool { return !c.agrees(arg, isEquality) })
}
