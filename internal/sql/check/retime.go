package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// Retime makes a time the event time of the records, just before the step that reads it.
type Retime struct {
	From *Expr
	// Earlier and Later bound the move, in milliseconds. The step waits by Earlier.
	Earlier, Later int64
}

// retimeTo returns the move to a time with the timing t, or nil if that is the event time already.
func retimeTo(time *Expr, t timing) *Retime {
	lag := t.byValue().lag
	if lag == (Span{}) && !t.nullable {
		return nil
	}
	return &Retime{From: time, Earlier: max(lag.Upper, 0), Later: max(-lag.Lower, 0)}
}

// retimeColumns is retimeTo, and also makes columns describe the records after the move.
func retimeColumns(columns []Column, time *Expr, t timing) *Retime {
	move := retimeTo(time, t)
	if move == nil {
		return nil
	}

	for i := range columns {
		switch own := &columns[i].timing; {
		case sameText(columns[i].read, time) && t.local != nil:
			*own = exactly(0)
		case sameText(columns[i].read, time):
			own.lag, own.nullable = Span{}, false
		case own.sharesWindow(t) && t.local == nil:
			own.lag = exactly(t.fromEnd - own.fromEnd).lag
		default:
			own.lag = own.lag.plus(t.byValue().lag.reversed())
		}
	}
	return move
}

// boundedTime returns the timing of e. It reports an error unless that is known.
func (b *builder) boundedTime(e *Expr, inputs []Column) timing {
	t := timingOf(e, inputs)
	switch {
	case e.has(hasError):
		return timing{}
	case t.known:
	case e.column == "":
		b.Errorf(e.Pos, "this is not the event time of a stream; use a column with a WATERMARK, "+
			"a fixed interval from it, or GREATEST, LEAST or COALESCE of such times")
	default:
		b.Errorf(e.Pos, "%s is not the event time of a stream; declare WATERMARK FOR %[1]s, and select it unchanged",
			e.column)
	}
	return t
}

func (b *binder) isNotNull(e *Expr) *Expr { return b.apply(e.Pos, "NOT", b.apply(e.Pos, "IS NULL", e)) }

// and returns the conjunction of two conditions, of which the first may be nil.
func (b *binder) and(first, second *Expr) *Expr {
	if first == nil {
		return second
	}
	return b.apply(second.Pos, "AND", first, second)
}

// lookUpAt makes the left side of a temporal join read the table at the time asOf. It returns the
// further conditions of the join: a row without a time finds no version.
func lookUpAt(s *Side, b *binder, asOf *syntax.Expr) (conditions []*Expr) {
	at := b.bind(scopeOf(slices.Clone(s.columns)), asOf)
	t := timingOf(at, s.columns)
	if t.nullable {
		conditions = []*Expr{b.isNotNull(at)}
		own := newExpr(Part, "METADATA", types.Of(at.Type.Kind), stringLiteral("timestamp"))
		at = b.apply(at.Pos, "COALESCE", at, own)
		t = timing{known: true, lag: t.byValue().lag.hull(Span{})}
	}

	s.Retime = retimeColumns(s.columns, at, t)
	return conditions
}
