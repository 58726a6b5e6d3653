package bind

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
)

// A query can use a string where a time is expected, as when it compares a STRING column with a
// TIMESTAMP. The binder then adds a cast that the script does not show. This file builds those
// casts, which package implied names.

// readsAsTime reports whether converting arg to the type "to" parses a non-constant string as a time.
// An implied cast gives null for a string that is not a valid time. Constants are left out, because
// an invalid one is a mistake in the script and must stay an error.
func readsAsTime(arg *expr.Expr, to types.Type) bool {
	return arg.Type.Kind == types.String && to.IsTemporal() && !arg.Constant()
}

// impliedCast returns the cast of package implied with the given name, in the session's zone.
func (b *Binder) impliedCast(name string, arg *expr.Expr, to types.Type) *expr.Expr {
	e := expr.New(expr.Cast, name, to, arg)
	// If the conversion depends on the session's zone, Towards returns a call of FROM_LOCAL. Its
	// implied form then takes the place of the cast.
	if local := b.Zone.Towards(arg, to); local != arg {
		e = expr.New(expr.Call, implied.FromLocal, local.Type, local.Args...)
	}
	e.Pos = arg.Pos
	return e
}

// withDeclaredDigits handles a call that reads a string as a timestamp, and has another argument of
// a type such as TIMESTAMP(6). That argument may be held as milliseconds (see types.Type.Holding),
// and the string would be cut to milliseconds with it. withDeclaredDigits returns the arguments
// with that one cast to all its declared digits, or nil if no change is needed. A type is Fine if
// it keeps digits below the millisecond, and b.Digits decides whether the script's types do.
func (b *Binder) withDeclaredDigits(args []*expr.Expr, wanted []function.Arg) []*expr.Expr {
	text := slices.IndexFunc(args, func(e *expr.Expr) bool { return e.Type.Kind == types.String })
	time := slices.IndexFunc(args, func(e *expr.Expr) bool { return e.Type.IsTimestamp() && e.Type.Precision > 3 })
	if b.Digits == nil || text < 0 || time < 0 || !wanted[text].Type.IsTimestamp() || args[time].Type.Fine {
		return nil
	}

	declared := b.Digits.Timestamp(args[time].Type.Kind, args[time].Type.Precision)
	if !declared.Fine {
		return nil
	}
	finer := slices.Clone(args)
	finer[time] = expr.CastTo(args[time], declared)
	return finer
}
