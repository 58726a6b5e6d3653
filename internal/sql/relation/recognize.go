package relation

import (
	"github.com/weirstream/weir/internal/formats/rowpattern"
	"github.com/weirstream/weir/internal/sql/eventtime"
	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// Recognize is MATCH_RECOGNIZE, in the terms of the verb match.
type Recognize struct {
	// Input has a Query with the columns that the clause reads.
	Input *Relation
	// Retime is nil if the rows are in the order of their event time.
	Retime *eventtime.Retime
	// OnArrival is true for ORDER BY PROCTIME().
	OnArrival bool
	// Key is a ROW of the partition. ThenBy orders the rows of one time.
	Key     *expr.Expr
	ThenBy  []Term
	Pattern rowpattern.Pattern
	Skip    string
	// Conditions has each variable as a Field. A condition reads either the input or Tested.
	Conditions []Column
	// Tested and Measured have, by field, the values that DEFINE and MEASURES read.
	Tested, Measured map[string]MatchValue
	// Within limits a match, in milliseconds. If it is 0, TTL applies, which is a duration,
	// connector.Forever, or empty.
	Within int64
	TTL    string
	// Limit is 0 for the default.
	Limit int
	// Timeouts adds a row for each partial match that runs out of time.
	Timeouts bool
}

// MatchValue is a call of the verb match over the rows of a variable, or over all rows of the match.
type MatchValue struct {
	Function, Variable string
	Pos                syntax.Pos
	// Argument is nil for count().
	Argument *expr.Expr
	Offset   int
}
