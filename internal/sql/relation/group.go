package relation

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/sql/eventtime"
	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// Group is GROUP BY or DISTINCT.
type Group struct {
	Pos syntax.Pos
	// Inputs, if there are any, replace the fields of a record before Key and Aggregates read it.
	Inputs []Column
	// Key is a ROW, whose parts are sorted by their texts.
	Key *expr.Expr
	// Aggregates are sorted by their fields.
	Aggregates []Aggregate
	// Window is nil for a group that never closes.
	Window *eventtime.Window
	// Retime is nil if Window goes by the event time of the input. It follows Inputs.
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

// Limit returns the number after the argument of a list, and 0 for other functions.
func (a Aggregate) Limit() int {
	if slices.Contains([]string{"collect", "collect_sorted", "collect_distinct", "collect_once"}, a.Function) {
		return function.MaxListed
	}
	return 0
}

// Total describes the rows of the empty grouping sets, which an empty input has too.
type Total struct {
	// Is tells them from the other results of the group.
	Is *expr.Expr
	// Rows makes a record for each of them, and Key computes its key.
	Rows, Key *expr.Expr
}

// GroupingSets has the keys of each set of ROLLUP, CUBE or GROUPING SETS. The sets are sorted, so
// that their order in the query may change. They are numbered from 1.
type GroupingSets [][]*expr.Expr

// InAll returns the keys that every grouping set has. g may be nil.
func (g GroupingSets) InAll(keys []*expr.Expr) []*expr.Expr {
	return slices.DeleteFunc(slices.Clone(keys), func(key *expr.Expr) bool { return g != nil && g.Lacking(key) != nil })
}

// Lacking returns the numbers of the sets without a key.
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
