package relation

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/bind"
	"github.com/weirstream/weir/internal/sql/eventtime"
	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/syntax"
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

// Join is a checked join. Its sides may be swapped, so Type is never syntax.Right.
type Join struct {
	Kind        JoinKind
	Type        string
	Left, Right *Side
	// WrittenType is Type before the sides were swapped.
	WrittenType string
	// Alias is that of the right side as it is written.
	Alias string
	// Between holds the right event time minus the left one.
	Between eventtime.Span
	// WindowEnd is set for an interval join whose rows wait for their whole window. For a row of either side,
	// it gives the time at which that window closes.
	WindowEnd *expr.Expr
	// On has the further conditions that the verb checks, and Filter those that follow it. Each may be nil.
	On, Filter *expr.Expr
	// RowTime is set for AsOf with a left side that changes. Each row reads the table at that time.
	// History is the TTL of the table's replaced versions, as in Group.
	RowTime *expr.Expr
	History string
	// Broadcast is true if every subtask has the whole right side. The keys are not used then.
	Broadcast bool
	// OnArrival is true for a regular join that does not wait for the watermark.
	OnArrival bool
	// Movable is true for a comma join that has another key in another order.
	Movable bool
	// LeftIsParameters is true if the left side has the distinct values for which a subquery is computed.
	LeftIsParameters bool
	// CountsChangingRows is true for a scalar subquery whose second row, which is an error, may exist
	// only between two changes.
	CountsChangingRows bool

	// KeyParts has the values that the keys of any other join than a regular one compare.
	KeyParts []Comparison
	// Equal has the parts of the keys of a regular join.
	Equal []Comparison
	// ReadIf has conditions on the left side. The value of a subquery is read only if they all hold.
	ReadIf []*expr.Expr
	// Infers is true if the time bounds may rely on the weaker timings that are marked as Inferred.
	Infers bool
}

// Filters reports whether the result has only rows of the left side.
func (j *Join) Filters() bool { return j.Type == syntax.Semi || j.Type == syntax.Anti }

// Bounded reports whether a side has Until.
func (j *Join) Bounded() bool { return j.Left.Until != nil || j.Right.Until != nil }

// OfSides returns e, which reads the carried fields, as the verb join sees them.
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

// FilterByFunctions moves the conditions of an inner join that call a function from On to Filter, where
// the function can read both sides. So do the later conditions, which such a call may guard.
func (j *Join) FilterByFunctions() {
	if j.Type != syntax.Inner || !j.On.CallsFunction() {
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
	Of, Left, Right *expr.Expr
	Op              string
}
