package bind

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
)

// A call such as RAND() must not be evaluated twice for one row. That could happen for two reasons:
// the compiler copies expressions, and a row that is retracted must have the same values as when it
// was emitted. So such a call is treated like a call of a user's function. One operator then
// supplies its value as a field, and stores that value if the row can change later.
//
// A site identifies a call in the script. All calls with the same site share one value for each row.

// bindUnrepeatable checks a call whose value does not follow from its arguments: RAND,
// RAND_INTEGER, UUID or CURRENT_WATERMARK.
func bindUnrepeatable(b *Binder, names Resolver, e *syntax.Expr) *expr.Expr {
	var args []*expr.Expr
	for _, arg := range e.Args {
		args = append(args, b.Bind(names, arg))
	}

	switch {
	case slices.ContainsFunc(args, func(arg *expr.Expr) bool { return arg.Has(expr.HasError) }):
		return expr.Invalid()
	case e.Distinct, e.Filter != nil, e.Frame != nil:
		return b.Fail(e.Pos, "%s is not an aggregate, and takes no DISTINCT, FILTER or OVER", e.Text)
	case e.Text == "CURRENT_WATERMARK":
		return currentWatermark(b, names, e.Pos, args)
	case e.Text != "UUID":
		return random(b, e, args)
	case args != nil:
		return b.Fail(e.Pos, "UUID takes no argument; uuid5('url', x) derives one from a value")
	}
	return supplied(b, function.SuppliedUUID, e.Site, types.Of(types.String))
}

// random checks RAND or RAND_INTEGER. Unless the seed comes from the row, each row gets a random one.
func random(b *Binder, e *syntax.Expr, args []*expr.Expr) *expr.Expr {
	// The forms are RAND([seed]) and RAND_INTEGER([seed,] bound).
	if hasSeed := len(args) > 1 || len(args) == 1 && e.Text == "RAND"; hasSeed {
		seeded := b.Apply(e.Pos, e.Text, args...)
		if seeded.Has(expr.HasError) || !args[0].Constant() {
			return seeded
		}

		b.Warnf(e.Pos, "a constant seed is ignored, so each run gives other numbers; "+
			"for repeatable ones, use hashBucket(id, 1000)")
		args = args[1:]
	}

	seed := supplied(b, function.SuppliedRandom, e.Site, types.Of(types.BigInt))
	return b.Apply(e.Pos, e.Text, append([]*expr.Expr{seed}, args...)...)
}

// currentWatermark checks CURRENT_WATERMARK, whose only argument must be the event time of the
// query's rows. All its calls get the site "any", so they share one value for each row.
func currentWatermark(b *Binder, names Resolver, at syntax.Pos, args []*expr.Expr) *expr.Expr {
	s, inQuery := names.(QueryNames)
	if !inQuery || len(args) != 1 || !s.IsEventTime(args[0]) {
		return b.Fail(at, "CURRENT_WATERMARK takes the event time of a stream, such as a column with a WATERMARK")
	}
	return supplied(b, function.SuppliedWatermark, "any", types.Of(args[0].Type.Kind))
}

// supplied returns a call that an operator with the verb "apply" computes once for each row, as it
// does for a user's function. name is the built-in function that it runs. All copies of the call
// have the same site, and so share one value.
func supplied(b *Binder, name, site string, t types.Type) *expr.Expr {
	b.SuppliesValues = true
	arguments := b.Apply(0, "NAMED_ROW", expr.StringLiteral("call"), expr.StringLiteral(site))
	return expr.New(expr.Call, expr.UserCall, t, expr.StringLiteral(name), arguments)
}
