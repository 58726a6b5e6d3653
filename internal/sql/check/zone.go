package check

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// sessionZone is the name of the session's time zone, or empty for UTC. Functions compute in UTC. The
// methods write the zone into an expression, so that its canonical text needs no session.
type sessionZone string

func (z sessionZone) literal() *Expr { return stringLiteral(string(z)) }

// shifts reports whether the zone changes the local time of e.
func (z sessionZone) shifts(e *Expr) bool { return z != "" && e.Type.Kind == types.TimestampLTZ }

// toLocal returns a TIMESTAMP_LTZ as the TIMESTAMP on the zone's clocks, and other values unchanged.
func (z sessionZone) toLocal(e *Expr) *Expr {
	if !z.shifts(e) {
		return e
	}
	return newExpr(Call, "TO_LOCAL", types.Type{Kind: types.Timestamp, Precision: e.Type.Precision}, e, z.literal())
}

func (z sessionZone) fromLocal(e *Expr) *Expr {
	return newExpr(Call, "FROM_LOCAL", types.Of(types.TimestampLTZ), e, z.literal())
}

// towards prepares e for a cast, which may turn an instant into a local time or the reverse.
func (z sessionZone) towards(e *Expr, to types.Type) *Expr {
	moved := e
	switch {
	case z == "", e.Type.Kind == to.Kind, e.Type.Kind == types.Null, e.has(hasError):
	case to.Kind == types.TimestampLTZ:
		moved = z.fromLocal(e)
	default:
		moved = z.toLocal(e)
	}
	moved.Pos = e.Pos
	return moved
}

// cast returns e as a value of another type.
func (z sessionZone) cast(e *Expr, to types.Type) *Expr { return cast(z.towards(e, to), to) }

// localParts are the functions that read a TIMESTAMP_LTZ as a local time.
var localParts = []string{
	"EXTRACT", "YEAR", "QUARTER", "MONTH", "WEEK", "DAYOFYEAR", "DAYOFMONTH", "DAYOFWEEK", "HOUR", "MINUTE", "SECOND",
}

// inZone returns the form of a checked call that respects the session's zone.
func (b *binder) inZone(call *Expr) *Expr {
	z, args, at := b.zone, slices.Clone(call.Args), call.Pos
	if z == "" || call.Op != Call || len(args) == 0 {
		return call
	}
	switch last := len(args) - 1; {
	case slices.Contains(localParts, call.Name) && args[0].Text != "'EPOCH'":
		args[last] = z.toLocal(args[last])
	case call.Name == "TIMESTAMPDIFF" && z.shifts(args[1]) != z.shifts(args[2]):
		args[1], args[2] = z.toLocal(args[1]), z.toLocal(args[2])
	case (call.Name == "FLOOR" || call.Name == "CEIL") && z.shifts(args[0]):
		return b.roundInZone(call)
	case call.Name == "UNIX_TIMESTAMP" && len(args) == 1:
		return b.apply(at, "EXTRACT", stringLiteral("EPOCH"), z.fromLocal(args[0]))
	default:
		args = z.withPattern(call.Name, args)
	}
	return b.apply(at, strings.ToUpper(call.Name), args...)
}

// withPattern adds the zone to the arguments of a function that reads or writes a pattern.
func (z sessionZone) withPattern(name string, args []*Expr) []*Expr {
	if name == "FROM_UNIXTIME" && len(args) == 1 {
		args = append(args, stringLiteral("yyyy-MM-dd HH:mm:ss"))
	}
	takesZone := name == "FROM_UNIXTIME" || name == "UNIX_TIMESTAMP" || name == "DATE_FORMAT" && z.shifts(args[0])
	if takesZone && len(args) == 2 {
		args = append(args, z.literal())
	}
	return args
}

// roundInZone is FLOOR or CEIL of a TIMESTAMP_LTZ.
func (b *binder) roundInZone(call *Expr) *Expr {
	at, instant, local := call.Pos, call.Args[0], b.zone.toLocal(call.Args[0])
	rounded := b.apply(at, call.Name, local, call.Args[1])
	if unit, _ := types.UnitOf(call.Args[1].Name); unit.Kind == types.Months || unit.Size >= types.Day {
		return b.zone.cast(rounded, call.Type)
	}
	// An hour occurs twice when the clocks go back, so a local time would not tell which one is meant.
	millis := stringLiteral("MILLISECOND")
	return b.apply(at, "TIMESTAMPADD", millis, b.apply(at, "TIMESTAMPDIFF", millis, local, rounded), instant)
}

// tryCast is TRY_CAST in the session's zone.
func (b *binder) tryCast(at syntax.Pos, arg *Expr, to types.Type) *Expr {
	inUTC := newExpr(Cast, "TRY_CAST", to, arg)
	if b.zone.towards(arg, to) == arg {
		return inUTC
	}
	return b.apply(at, "CASE", b.apply(at, "IS NULL", inUTC), null(), b.zone.cast(arg, to))
}
