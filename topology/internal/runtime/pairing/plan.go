// Package pairing finds the rows of a join that can meet its condition, without testing each row.
//
// A comparison such as left.at BETWEEN right.first AND right.last gives each row a span of numbers. Two
// rows can only match if their spans overlap. The join still tests each such pair, so a span may be too
// wide, and different values may share a number.
package pairing

import "github.com/weirstream/weir/topology/expression"

// Plan is what the optimizer knows about the pairs of one join. All subtasks share it. Each array has
// the left side first.
type Plan struct {
	// Sides has the scope of each side's rows, which is the set of names that an expression can
	// read. Terms, Key and RowFilters are compiled in these scopes.
	Sides [2]*expression.Scope
	// Terms are the alternatives of the condition, as in a OR b. Each gives a row one span, and two
	// rows can only match if their spans overlap for at least one term. Nil permits any pair.
	Terms []Term
	// CannotFail is true if the condition join.on gives no error for any pair.
	CannotFail bool
	// Key has expressions whose values are equal on both sides of each match. A lookup that would
	// otherwise broadcast its table to all subtasks can store and find the rows by these values.
	Key [2][]*expression.Program
	// KeepsOrder is true if left records must not be routed by Key, because their order matters.
	KeepsOrder bool
	// Filters are conditions from steps after the join, such as a WHERE, which the join applies like
	// join.on. Pairs is the scope in which they read both rows. It is nil in a plan without such
	// conditions.
	Filters []*expression.Program
	Pairs   *expression.Scope
	// RowFilters are further such conditions, which read only one side.
	RowFilters [2][]*expression.Program
	// OnlyCrossings is true if a change of a right row matters only to the left rows that begin or
	// cease to match it. With price > average, a change of the average from 10 to 12 then concerns
	// only the prices in that range. It is set only if a single inequality in Filters is the whole
	// condition of the join, so Terms has one element.
	OnlyCrossings bool
}

// Term has the expressions for the bounds of a span. The zero Term gives all rows the same span, so its
// index only lists the rows that pass the RowFilters.
type Term struct {
	Low, High [2]*expression.Program
	// OneSided is true for a single inequality. Low and High are then the same, and Greater is the side
	// that has the greater value in a match.
	OneSided bool
	Greater  int
}
