package relation

import (
	"github.com/weirstream/weir/internal/formats/rowpattern"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// Recognize is MATCH_RECOGNIZE, in the terms of the verb match.
type Recognize struct {
	// Input is a SELECT of the columns that the clause reads, so Input.Query is set.
	Input *Relation
	// Retime is set if ORDER BY names a time other than the event time. It makes that time the event
	// time before the rows are matched.
	Retime *eventtime.Retime
	// OnArrival is true for ORDER BY PROCTIME().
	OnArrival bool
	// Key is a ROW of the partition. ThenBy orders the rows of one time.
	Key     *expr.Expr
	ThenBy  []Term
	Pattern rowpattern.Pattern
	// Skip is the clause AFTER MATCH SKIP, as the option skip of the verb spells it.
	Skip string
	// Conditions has the entries of DEFINE, each with its variable as Field and its condition as
	// Value. A condition that needs only the current row reads the fields of the input. Any other
	// reads the fields of Tested.
	Conditions []Column
	// Tested and Measured have, by field, the values that DEFINE and MEASURES read.
	Tested, Measured map[string]MatchValue
	// Within limits a match, in milliseconds. If it is 0, TTL applies, which is a duration,
	// connector.Forever, or empty.
	Within int64
	TTL    string
	// Limit is the most partial matches of one key, or 0 for the default of the verb.
	Limit int
	// Timeouts adds a row for each partial match that runs out of time.
	Timeouts bool
}

// MatchValue is a function call, such as LAST(A.x), that the verb match computes. It ranges over the
// rows of one pattern variable, or over all rows of the match.
type MatchValue struct {
	Function, Variable string
	Pos                syntax.Pos
	// Argument is nil for count().
	Argument *expr.Expr
	// Offset is the distance in rows that FIRST, LAST or PREV asks for, as in LAST(A.x, 2).
	Offset int
}
