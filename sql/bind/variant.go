package bind

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// typedVariantGet rewrites VARIANT_GET(v, path, 'type') as a CAST of the value at the path, and
// TRY_VARIANT_GET as a TRY_CAST. It returns nil for a call without a literal third argument.
func (b *Binder) typedVariantGet(names Resolver, e *syntax.Expr) *expr.Expr {
	if len(e.Args) != 3 || e.Args[2].Kind != syntax.Literal {
		return nil
	}
	t, ok := syntax.ParseType(e.Args[2].Text)
	if !ok {
		return b.Fail(e.Args[2].Pos, "expected a type in quotes, such as 'INT' or 'ARRAY<STRING>'")
	}

	untyped := *e
	untyped.Args = e.Args[:2]
	cast := &syntax.Expr{Kind: syntax.Cast, Pos: e.Pos, Text: "CAST", Type: t}
	if e.Text == "TRY_VARIANT_GET" {
		cast.Text = "TRY_CAST"
	}
	return b.explicitCast(cast, b.Bind(names, &untyped))
}

// WithDoubles returns e with DOUBLE in place of each VARIANT that is a number; see types.Type.Numeric.
func WithDoubles(e *expr.Expr) *expr.Expr { return expr.CastTo(e, e.Type.WithDoubles()) }

// applyToDoubles is Apply for arguments that the function has refused. It tries again with WithDoubles,
// or reports the refusal if that changes no argument.
func (b *Binder) applyToDoubles(at syntax.Pos, name string, args []*expr.Expr, refusal error) *expr.Expr {
	converted := make([]*expr.Expr, len(args))
	for i, arg := range args {
		converted[i] = WithDoubles(arg)
	}
	if slices.Equal(converted, args) {
		return b.Fail(at, "%v", refusal)
	}
	return b.Apply(at, name, converted...)
}

// Comparable returns e, or reports an error if its values cannot be compared.
func (b *Binder) Comparable(e *expr.Expr) *expr.Expr {
	e = WithDoubles(e)
	if err := e.Type.CheckComparable(); err != nil {
		return b.Fail(e.Pos, "%v", err)
	}
	return e
}

// RequireCollection returns the argument of UNNEST, or reports an error unless it is an ARRAY or a
// MAP.
func (b *Binder) RequireCollection(e *expr.Expr) *expr.Expr {
	advice := "declare it in CREATE TABLE"
	switch kind := e.Type.Kind; {
	case e.Has(expr.HasError), kind == types.Array, kind == types.Map:
		return e
	case kind == types.Variant:
		advice = "cast it to MAP<STRING, VARIANT> or ARRAY<VARIANT>"
	}
	return b.Fail(e.Pos, "UNNEST needs an ARRAY or a MAP, and this is of type %s; %s", e.Type, advice)
}
