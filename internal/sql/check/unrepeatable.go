package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// The checker copies expressions, and a row that is taken back must have the values that it had when
// it was new. So a call such as RAND() becomes a userCall. One operator then supplies its value as a
// field, and stores it with a row that can change.

func bindUnrepeatable(b *binder, names resolver, e *syntax.Expr) *Expr {
	var args []*Expr
	for _, arg := range e.Args {
		args = append(args, b.bind(names, arg))
	}

	switch {
	case slices.ContainsFunc(args, func(arg *Expr) bool { return arg.has(hasError) }):
		return invalid()
	case e.Distinct, e.Filter != nil, e.Frame != nil:
		return b.fail(e.Pos, "%s is not an aggregate, and takes no DISTINCT, FILTER or OVER", e.Text)
	case e.Text == "CURRENT_WATERMARK":
		return currentWatermark(b, names, e.Pos, args)
	case e.Text != "UUID":
		return random(b, e, args)
	case args != nil:
		return b.fail(e.Pos, "UUID takes no argument; uuid5('url', x) derives one from a value")
	}
	return supplied(b, function.SuppliedUUID, e.Site, types.Of(types.String))
}

// random checks RAND or RAND_INTEGER. Unless the seed comes from the row, each row gets a random one.
func random(b *binder, e *syntax.Expr, args []*Expr) *Expr {
	if hasSeed := len(args) > 1 || len(args) == 1 && e.Text == "RAND"; hasSeed {
		seeded := b.apply(e.Pos, e.Text, args...)
		if seeded.has(hasError) || !args[0].Constant() {
			return seeded
		}

		b.Warnf(e.Pos, "a constant seed is ignored, so each run gives other numbers; "+
			"for repeatable ones, use hashBucket(id, 1000)")
		args = args[1:]
	}

	seed := supplied(b, function.SuppliedRandom, e.Site, types.Of(types.BigInt))
	return b.apply(e.Pos, e.Text, append([]*Expr{seed}, args...)...)
}

func currentWatermark(b *binder, names resolver, at syntax.Pos, args []*Expr) *Expr {
	s, inQuery := names.(queryNames)
	if !inQuery || len(args) != 1 || !s.isEventTime(args[0]) {
		return b.fail(at, "CURRENT_WATERMARK takes the event time of a stream, such as a column with a WATERMARK")
	}
	return supplied(b, function.SuppliedWatermark, "any", types.Of(args[0].Type.Kind))
}

// supplied returns the call of a built-in function of the verb apply. Calls with one site share a value.
func supplied(b *binder, name, site string, t types.Type) *Expr {
	b.suppliesValues = true
	arguments := b.apply(0, "NAMED_ROW", stringLiteral("call"), stringLiteral(site))
	return newExpr(Call, userCall, t, stringLiteral(name), arguments)
}

func isSupplied(e *Expr) bool {
	names := []string{function.SuppliedRandom, function.SuppliedUUID, function.SuppliedWatermark}
	return isUserCall(e) && slices.Contains(names, e.Args[0].Name)
}

// ReadsWatermark reports whether an expression of r calls CURRENT_WATERMARK.
func (r *Relation) ReadsWatermark() bool {
	isWatermark := func(e *Expr) bool { return isUserCall(e) && e.Args[0].Name == function.SuppliedWatermark }
	return slices.ContainsFunc(r.expressions(), func(e *Expr) bool { return e.contains(isWatermark) })
}
