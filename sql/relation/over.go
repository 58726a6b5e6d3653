package relation

import (
	"slices"

	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
)

// Over is the step for SQL calls with an OVER clause, such as SUM(x) OVER (...). It computes the
// calls that share one PARTITION BY and one ORDER BY, and adds their results to each row of a
// stream.
type Over struct {
	// Input is the previous step, in which either Relation.Query or Relation.Over is set. All its
	// columns are passed on.
	Input *Relation
	// Role is the suffix of the operator's name. It differs for each Over of one query.
	Role string
	// Key is a ROW of the PARTITION BY expressions.
	Key *expr.Expr
	// OnArrival is true for ORDER BY PROCTIME(), which takes the rows in the order of their
	// arrival.
	OnArrival bool
	// ThenBy orders the rows that have the same event time.
	ThenBy []Term
	// Calls are sorted by the field of the SELECT column that uses them, so that the order of the
	// SELECT list does not matter.
	Calls []OverCall
	// TTL limits the state. It is a duration, connector.Forever, or empty.
	TTL string
	// Retime makes the ORDER BY column the event time, by which the operator sorts. It is nil if
	// OnArrival is true, or if the event time of Input already gives that order.
	Retime *eventtime.Retime

	// Time is the index of the time column of ORDER BY among the columns of the query.
	Time int
	// Moves is true if that column has no fixed distance from the event time of the query's input.
	// The Over must then change the event time, so it runs after the Overs that use the original
	// one.
	Moves bool
}

// OverCall is one call with an OVER clause. The verb over writes its result to one field.
type OverCall struct {
	Aggregate
	// Offset and Default belong to lag and lead. Default may be nil.
	Offset  string
	Default *expr.Expr
	// Preceding is how far the frame reaches back: in rows, or in milliseconds if Range is true. It
	// may be bind.Unbounded.
	Preceding int64
	Range     bool

	// Read is the expression by which later steps get the result of the call from a record.
	Read *expr.Expr
}

// Distinct reports whether the call stores each different value in its frame.
func (c OverCall) Distinct() bool {
	return slices.Contains([]string{
		bind.CountDistinct, bind.SumDistinct, bind.VarSampDistinct, bind.VarPopDistinct,
	}, c.Function)
}
