package expr

import "github.com/weirstream/weir/internal/facts/types"

// Zone is the name of the session's time zone, or empty for UTC. Functions compute in UTC. The
// methods write the zone into an expression, so that its canonical text needs no session.
type Zone string

// Literal returns the name of the zone as an argument of a call.
func (z Zone) Literal() *Expr { return StringLiteral(string(z)) }

// Shifts reports whether the zone changes the local time of e.
func (z Zone) Shifts(e *Expr) bool { return z != "" && e.Type.Kind == types.TimestampLTZ }

// ToLocal returns a TIMESTAMP_LTZ as the TIMESTAMP on the zone's clocks, and other values unchanged.
func (z Zone) ToLocal(e *Expr) *Expr {
	if !z.Shifts(e) {
		return e
	}
	local := e.Type
	local.Kind = types.Timestamp
	return New(Call, "TO_LOCAL", local, e, z.Literal())
}

// FromLocal returns the instant at which the zone's clocks show the time e.
func (z Zone) FromLocal(e *Expr) *Expr {
	return New(Call, "FROM_LOCAL", e.Type.As(types.TimestampLTZ), e, z.Literal())
}

// Towards prepares e for a cast, which may turn an instant into a local time or the reverse. It
// converts e between UTC and the zone if that is needed. The caller adds the cast itself.
func (z Zone) Towards(e *Expr, to types.Type) *Expr {
	moved := e
	switch {
	// Nothing moves in UTC, within one kind of type, or for a NULL or an invalid expression.
	case z == "", e.Type.Kind == to.Kind, e.Type.Kind == types.Null, e.Has(HasError):
	// A string has no precision of its own, so the third argument says how many digits to keep.
	case to.Kind == types.TimestampLTZ && to.Fine && e.Type.Kind == types.String:
		moved = New(Call, "FROM_LOCAL", to, e, z.Literal(), IntLiteral(to.Precision))
	case to.Kind == types.TimestampLTZ:
		moved = z.FromLocal(e)
	default:
		moved = z.ToLocal(e)
	}
	moved.Pos = e.Pos
	return moved
}

// Cast returns e as a value of another type.
func (z Zone) Cast(e *Expr, to types.Type) *Expr { return CastTo(z.Towards(e, to), to) }

// WithPattern returns the arguments of a call of the function name, with the zone added if the
// function converts between an instant and a formatted text. The zone is the third argument, after
// the value and the pattern, so FROM_UNIXTIME first gets its default pattern. A call that names a
// zone itself keeps that one. DATE_FORMAT needs the zone only for a TIMESTAMP_LTZ.
func (z Zone) WithPattern(name string, args []*Expr) []*Expr {
	if name == "FROM_UNIXTIME" && len(args) == 1 {
		args = append(args, StringLiteral("yyyy-MM-dd HH:mm:ss"))
	}
	takesZone := name == "FROM_UNIXTIME" || name == "UNIX_TIMESTAMP" || name == "DATE_FORMAT" && z.Shifts(args[0])
	if takesZone && len(args) == 2 {
		args = append(args, z.Literal())
	}
	return args
}
