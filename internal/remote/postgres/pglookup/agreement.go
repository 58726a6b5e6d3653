package pglookup

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/dblookup"
)

// plainTypes has the types that a declared kind reads without rounding or rules of their own.
var plainTypes = map[schema.Kind][]string{
	schema.Bool: {"boolean"}, schema.Int: integerTypes, schema.Date: {"date"},
	schema.String: {"text", "character varying"},
}

// agrees reports whether the server and Weir compute the same result for e. inEquality is true for an
// operand whose order does not count.
func (c *catalog) agrees(e *dblookup.Expr, inEquality bool) bool {
	isPlain := plainTypes[e.Kind] != nil && (inEquality || e.Kind != schema.String)
	switch e.Op {
	case dblookup.Constant, dblookup.Argument:
		return isPlain
	case dblookup.Column:
		read, err := c.column(e.Name)
		return err == nil && isPlain && !read.nondeterministic && slices.Contains(plainTypes[e.Kind], read.typeName)
	case "IS NULL": // a string may stand for a composite, which is null if its fields are
		operand := e.Args[0]
		return operand.Op == dblookup.Column && operand.Kind != schema.String || c.agrees(operand, true)
	}

	isEquality := slices.Contains([]string{"=", "<>", "IN", "IS DISTINCT FROM"}, e.Op)
	return !slices.ContainsFunc(e.Args, func(arg *dblookup.Expr) bool { return !c.agrees(arg, isEquality) })
}
