package relation

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/bind"
	"github.com/weirstream/weir/internal/sql/eventtime"
	"github.com/weirstream/weir/internal/sql/expr"
)

// Over adds the results of the calls that share a partition and an order to the rows of a stream.
type Over struct {
	// Input has a Query or another Over. All its columns are passed on.
	Input *Relation
	// Role ends the name of the operator, and so tells the Over from the others of its query.
	Role string
	// Key is a ROW of the partition.
	Key *expr.Expr
	// OnArrival is true for the order of PROCTIME().
	OnArrival bool
	// ThenBy orders the rows of one time.
	ThenBy []Term
	// Calls are in the order of the names of their columns.
	Calls []OverCall
	// TTL limits the state. It is a duration, connector.Forever, or empty.
	TTL string
	// Retime is nil if the order is that of arrival, or of the event time of Input.
	Retime *eventtime.Retime

	// Time is the index of the time column of ORDER BY among the columns of the query.
	Time int
	// Moves is true if that column has no fixed distance from the event time of the query's input.
	Moves bool
}

// OverCall is a field of the verb over.
type OverCall struct {
	Aggregate
	// Offset and Default belong to lag and lead. Default may be nil.
	Offset  string
	Default *expr.Expr
	// Preceding is how far the frame reaches back: in rows, or in milliseconds if Range is true. It
	// may be bind.Unbounded.
	Preceding int64
	Range     bool

	// Read reads the result of the call from the records of the Over.
	Read *expr.Expr
}

// Distinct reports whether the call stores each different value in its frame.
func (c OverCall) Distinct() bool {
	return slices.Contains([]string{
		bind.CountDistinct, bind.SumDistinct, bind.VarSampDistinct, bind.VarPopDistinct,
	}, c.Function)
}
