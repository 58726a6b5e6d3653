package bind

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// localParts are the functions that read a TIMESTAMP_LTZ as a local time.
var localParts = []string{
	"EXTRACT", "YEAR", "QUARTER", "MONTH", "WEEK", "DAYOFYEAR", "DAYOFMONTH", "DAYOFWEEK", "HOUR", "MINUTE", "SECOND",
}

// inZone returns the form of a checked call that respects the session's zone. Its instants are
// converted to local times where the function reads their date or hour. The arguments are (unit,
// time) for EXTRACT, (unit, from, to) for TIMESTAMPDIFF, and (time, unit) for FLOOR and CEIL.
// TIMESTAMPDIFF needs the zone only between an instant and a local time. Zone.Shifts reports
// whether an argument is an instant.
func (b *Binder) inZone(call *expr.Expr) *expr.Expr {
	z, args, at := b.Zone, slices.Clone(call.Args), call.Pos
	if z == "" || call.Op != expr.Call || len(args) == 0 {
		return call
	}
	switch last := len(args) - 1; {
	// The seconds since the epoch are the same in every zone.
	case slices.Contains(localParts, call.Name) && args[0].Text != "'EPOCH'":
		args[last] = z.ToLocal(args[last])
	case call.Name == "TIMESTAMPDIFF" && z.Shifts(args[1]) != z.Shifts(args[2]):
		args[1], args[2] = z.ToLocal(args[1]), z.ToLocal(args[2])
	case (call.Name == "FLOOR" || call.Name == "CEIL") && z.Shifts(args[0]):
		return b.roundInZone(call)
	case call.Name == "UNIX_TIMESTAMP" && len(args) == 1:
		return b.Apply(at, "EXTRACT", expr.StringLiteral("EPOCH"), z.FromLocal(args[0]))
	default: // a function that formats or parses a time gets the zone as a further argument
		args = z.WithPattern(call.Name, args)
	}
	return b.Apply(at, strings.ToUpper(call.Name), args...)
}

// roundInZone is FLOOR or CEIL of a TIMESTAMP_LTZ. It rounds the local time, because a day, and in
// some zones an hour, starts at another instant than in UTC.
func (b *Binder) roundInZone(call *expr.Expr) *expr.Expr {
	unit, _ := types.UnitOf(call.Args[1].Name)
	// The unit is MICROSECOND or NANOSECOND. Zone offsets are whole seconds, so the zone has no effect.
	if unit.Digits > 0 {
		return call
	}

	at, instant := call.Pos, expr.InMillis(call.Args[0])
	local := b.Zone.ToLocal(instant)
	rounded := b.Apply(at, call.Name, local, call.Args[1])
	if unit.Kind == types.Months || unit.Size >= types.Day {
		return b.Zone.Cast(rounded, call.Type)
	}
	// An hour occurs twice when the clocks go back, so a local time would not tell which one is meant.
	// So the instant is moved by the distance between the local time and its rounded value.
	millis := expr.StringLiteral("MILLISECOND")
	moved := b.Apply(at, "TIMESTAMPADD", millis, b.Apply(at, "TIMESTAMPDIFF", millis, local, rounded), instant)
	return expr.CastTo(moved, call.Type)
}

// tryCast is TRY_CAST in the session's zone. The conversion between zones has no form that returns
// null for a bad value. So TRY_CAST in UTC tests the value first, and only a valid one is
// converted.
func (b *Binder) tryCast(at syntax.Pos, arg *expr.Expr, to types.Type) *expr.Expr {
	inUTC := expr.New(expr.Cast, "TRY_CAST", to, arg)
	if b.Zone.Towards(arg, to) == arg { // the cast needs no conversion between zones
		return inUTC
	}
	return b.Apply(at, "CASE", b.Apply(at, "IS NULL", inUTC), expr.Null(), b.Zone.Cast(arg, to))
}
