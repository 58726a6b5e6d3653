package bind

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// bindUserCall checks a call of a function that CREATE FUNCTION declares. The result is an
// expr.UserCall with the function's name, and one ROW that has the arguments under the names of the
// parameters. A function without parameters gets TRUE in place of that ROW. Equal calls normally
// share one result. A call that needs a result of its own (e.Separate) gets its position in the
// script as a further argument, which makes it differ from all others.
func bindUserCall(b *Binder, names Resolver, e *syntax.Expr) *expr.Expr {
	f := e.Function
	switch {
	// Bind also passes each call inside TABLE(...), even if its function is not declared.
	case f == nil:
		return b.Fail(e.Pos, "unknown table function %s; declare it with CREATE FUNCTION ... RETURNS TABLE (...)", e.Text)
	case f.Table && !e.InFrom:
		return b.Fail(e.Pos, "%s returns a table; write FROM t, LATERAL TABLE(%[1]s(...))", f.Name.Text)
	case !f.Table && e.InFrom:
		return b.Fail(e.Pos, "%s returns one value; call it in SELECT, or declare it with RETURNS TABLE (...)", f.Name.Text)
	case len(e.Args) != len(f.Params):
		return b.Fail(e.Pos, "%s has %d parameters, and this call has %d arguments", f.Name.Text, len(f.Params), len(e.Args))
	}

	var pairs []*expr.Expr
	for i, param := range f.Params {
		value := b.Bind(names, e.Args[i])
		if value.Has(expr.HasError) {
			return value
		}
		if !value.Fits(param.Type) {
			return b.Fail(value.Pos, "this is of type %s, and the parameter %s of %s is of type %s; use CAST",
				value.Type, param.Name, f.Name.Text, param.Type)
		}

		value = b.Zone.Cast(value, param.Type)
		// The function gets its arguments as JSON, which has no times or bytes. If the type
		// contains any, JSON_TIME turns them into the strings that JSON output has for them.
		if param.Type.Written() != param.Type {
			value = b.Apply(e.Pos, "JSON_TIME", value, expr.StringLiteral("T"))
		}
		pairs = append(pairs, expr.StringLiteral(param.Name), value)
	}

	arguments := expr.New(expr.Literal, "TRUE", types.Of(types.Boolean))
	if pairs != nil {
		arguments = b.Apply(e.Pos, "NAMED_ROW", pairs...)
	}

	args := []*expr.Expr{expr.StringLiteral(f.Name.Text), arguments}
	if e.Separate {
		args = append(args, expr.IntLiteral(int(e.Pos)))
	}
	return expr.New(expr.Call, expr.UserCall, f.Returns, args...)
}
