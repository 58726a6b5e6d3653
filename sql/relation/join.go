package relation

import (
	"slices"

	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// JoinKind tells how a join finds its pairs.
type JoinKind uint8

// The kinds of joins.
const (
	// Interval joins two streams within Join.Between.
	Interval JoinKind = iota
	// AsOf looks up the row of a table at the event time, and Latest the current one.
	AsOf
	Latest
	// Tables joins two tables on the key of the right one.
	Tables
	// Regular stores both sides, and keeps the result up to date.
	Regular
)

// Join is a checked join. The checker may swap its sides, so that a RIGHT JOIN becomes a LEFT JOIN.
// Type, which is a constant such as syntax.Inner, is therefore never syntax.Right.
type Join struct {
	Kind        JoinKind
	Type        string
	Left, Right *Side
	// WrittenType is Type before the sides were swapped.
	WrittenType string
	// Alias is that of the right side as it is written.
	Alias string
	// Between is the range of the right event time minus the left one within which two rows match.
	Between eventtime.Span
	// WindowEnd is set for an interval join whose only time bound is that both rows are in the same
	// window. For a row of either side, it gives the time at which that window closes.
	WindowEnd *expr.Expr
	// On and Filter are the conditions besides the keys and the time bounds. The verb join checks
	// On to decide whether two rows match. A filter after the join applies Filter to the results.
	// Each may be nil.
	On, Filter *expr.Expr
	// Pick is set for an AsOf or a Latest join that takes one match at most.
	Pick *Pick
	// RowTime is set for an AsOf join whose left side is a table. It gives, for each left row, the
	// time at which to read the right table. History is how long the replaced versions of the right
	// rows are kept for that. It is a duration, connector.Forever, or empty.
	RowTime *expr.Expr
	History string
	// Broadcast is true if every subtask has the whole right side. The keys are not used then.
	Broadcast bool
	// OnArrival is true for a regular join that does not wait for the watermark.
	OnArrival bool
	// Movable is true for the inner joins of a FROM whose tables can also be joined in another order
	// than the written one. The key of the join's results depends on the order. Package lower uses
	// the flag to find the outputs without key columns, whose keys and partitions show that order.
	Movable bool
	// LeftIsParameters is true if the join computes a correlated subquery, such as one with y.price
	// > x.price. Its left side then has the distinct values of x.price, the parameters. If a
	// parameter becomes final, the join must keep it for the TTL of the group or rank that reads the
	// join; see setRest in package lower.
	LeftIsParameters bool
	// CountsChangingRows is true if the join adds the value of a scalar subquery whose rows can be
	// updated or deleted. More than one row is an error there, and the subquery may have two for a
	// moment if a new row arrives before the old one leaves. A job therefore refuses such a join,
	// and only a local run accepts it.
	CountsChangingRows bool

	// KeyParts has the equalities that make up the key of a join that is not Regular.
	KeyParts []Comparison
	// Equal has the parts of the keys of a regular join.
	Equal []Comparison
	// ReadIf is for a join that adds the value of a subquery. It has conditions on the left side
	// without which the query does not read that value. If the join fails for a row that does not meet
	// them, the error is ignored; see analysis.Guards.
	ReadIf []*expr.Expr
	// Infers is true if the time bounds may also rely on timings that are only derived, as through a
	// union (eventtime.Timing.Inferred). That can make an interval join of what would otherwise be a
	// regular one, which has other state.
	Infers bool
}

// Filters reports whether j is a semi or an anti join, which only selects rows of the left side.
func (j *Join) Filters() bool { return j.Type == syntax.Semi || j.Type == syntax.Anti }

// Bounded reports whether the rows of a side leave the state at a time bound, Side.Until.
func (j *Join) Bounded() bool { return j.Left.Until != nil || j.Right.Until != nil }

// OfSides returns e, which reads carried fields, with the prefix "left." or "right." before each
// field. The options of the verb join name the fields in that way.
func (j *Join) OfSides(e *expr.Expr) *expr.Expr {
	name, args := e.Name, make([]*expr.Expr, len(e.Args))
	if e.Op == expr.Field && j.Left.Has(e) {
		name = "left." + name
	} else if e.Op == expr.Field {
		name = "right." + name
	}
	for i, arg := range e.Args {
		args[i] = j.OfSides(arg)
	}
	result := expr.New(e.Op, name, e.Type, args...)
	result.Pos = e.Pos
	return result
}

// FilterByFunctions moves the first condition of an inner join that calls a user's function from On
// to Filter. Such a call runs in an operator of its own, which can read both sides only after the
// join. All later conditions move too, because the call may exclude rows for which they would fail.
// A lookup with a Pick needs all its conditions to choose its match, and so keeps them.
func (j *Join) FilterByFunctions() {
	if j.Type != syntax.Inner || j.Pick != nil || !j.On.CallsFunction() {
		return
	}

	b := &bind.Binder{Report: &syntax.Report{}}
	all := expr.OperandsOfAnd(j.On)
	first := slices.IndexFunc(all, (*expr.Expr).CallsFunction)
	j.On = bind.AllTrue(b, all[:first])
	j.Filter = bind.AllTrue(b, slices.Concat(all[first:], expr.OperandsOfAnd(j.Filter)))
}

// Comparison is a condition of the form right op left, with one operand from each side.
type Comparison struct {
	// Of is the whole condition from which Left and Right are taken. It is nil in Join.KeyParts.
	Of, Left, Right *expr.Expr
	Op              string
}
