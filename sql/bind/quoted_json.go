package bind

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// warnOfQuotedJSON warns if the call e builds a JSON document, and one of args chooses between
// nested documents. A document is nested only if it is the argument itself. The result of a choice
// is an ordinary string, and is written in quotes.
func warnOfQuotedJSON(b *Binder, e *syntax.Expr, args []*expr.Expr) {
	if e.Text != "JSON_OBJECT" && e.Text != "JSON_ARRAY" {
		return
	}
	for i, arg := range args {
		if choosesJSON(arg) {
			b.Warnf(e.Args[i].Pos, "%s writes the JSON that this expression chooses as a string in quotes; "+
				"to nest it, put JSON(...) around the whole expression", e.Text)
		}
	}
}

// choosesJSON reports whether e is a choice, such as CASE, that can give a JSON document.
func choosesJSON(e *expr.Expr) bool {
	isOneOf := func(e *expr.Expr, names ...string) bool { return e.Op == expr.Call && slices.Contains(names, e.Name) }
	return isOneOf(e, "CASE", "CASE OF", "IF", "COALESCE", "NULLIF") &&
		slices.ContainsFunc(e.Args, func(arg *expr.Expr) bool {
			return isOneOf(arg, "JSON_OBJECT", "JSON_ARRAY", "JSON") || choosesJSON(arg)
		})
}
