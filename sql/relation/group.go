package relation

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
)

// Group is GROUP BY or DISTINCT.
type Group struct {
	Pos syntax.Pos
	// Inputs, if not empty, are a projection that runs first. Key and Aggregates then read these
	// columns instead of the fields of the input.
	Inputs []Column
	// Key is a call of ROW whose arguments are the grouping expressions, sorted by their SQL text.
	Key *expr.Expr
	// Aggregates are sorted by their fields.
	Aggregates []Aggregate
	// OnlyKeys is true for DISTINCT, and for GROUP BY without aggregates. Aggregates then has a constant.
	OnlyKeys bool
	// Window is nil for a group that never closes.
	Window *eventtime.Window
	// Retime gives the records a new event time, and is nil if Window uses the one that the input
	// has. It runs after Inputs are computed, and reads those fields.
	Retime *eventtime.Retime
	// Global is true without GROUP BY, where an empty input has a result.
	Global bool
	// Total is set if an empty grouping set makes the group Global.
	Total *Total
	// TTL is a duration, connector.Forever, or empty.
	TTL string

	// Sets is nil without grouping sets.
	Sets GroupingSets
}

// Aggregate is a field of the verb aggregate.
type Aggregate struct {
	Field, Function string
	Pos             syntax.Pos
	// Argument is nil for count().
	Argument *expr.Expr
	// Fraction is the number after the argument of a percentile, and otherwise empty.
	Fraction string
	// OfNothing is the result for an empty input.
	OfNothing *expr.Expr
}

// Limit returns the limit on the number of values that an aggregate of the collect family takes as
// its second argument. It returns 0 for other functions.
func (a Aggregate) Limit() int {
	if slices.Contains([]string{"collect", "collect_sorted", "collect_distinct", "collect_once"}, a.Function) {
		return function.MaxListed
	}
	return 0
}

// Total describes the grand totals of a group: the rows of its empty grouping sets, such as the
// last set of a ROLLUP. SQL has those rows even if the input is empty.
type Total struct {
	// Is is the condition that holds for a grand total, and for no other result of the group.
	Is *expr.Expr
	// Rows and Key make the grand totals of an empty input. Rows is a list with one record for
	// each, and Key computes the key of such a record.
	Rows, Key *expr.Expr
}

// GroupingSets has the keys of each set of ROLLUP, CUBE or GROUPING SETS. The sets are sorted, so
// that reordering them in the query changes nothing. They are numbered from 1.
type GroupingSets [][]*expr.Expr

// InAll returns the keys that every grouping set has. g may be nil.
func (g GroupingSets) InAll(keys []*expr.Expr) []*expr.Expr {
	return slices.DeleteFunc(slices.Clone(keys), func(key *expr.Expr) bool { return g != nil && g.Lacking(key) != nil })
}

// Lacking returns the numbers of the sets that do not group by key, as literals.
func (g GroupingSets) Lacking(key *expr.Expr) (numbers []*expr.Expr) {
	for i, set := range g {
		if _, has := slices.BinarySearchFunc(set, key.Text, func(e *expr.Expr, text string) int {
			return strings.Compare(e.Text, text)
		}); !has {
			numbers = append(numbers, expr.IntLiteral(i+1))
		}
	}
	return numbers
}
