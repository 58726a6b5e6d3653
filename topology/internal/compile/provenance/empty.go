package provenance

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
)

// An edit may add COUNT(x) to an aggregate while records that lack x wait in the checkpoint. The new
// accumulator can skip those records. But the aggregate then emits rows with the count 0, and a
// later total / count would fail. A new SUM would be null instead, and a division by null only
// gives null. This file predicts such outcomes, so that package migrate/waiting can tell whether
// skipping is safe.

// Emptiness tells what becomes of a value while an accumulator has no records.
type Emptiness uint8

// The outcomes, from the best to the worst.
const (
	Unaffected Emptiness = iota
	BecomesNull
	// BecomesDefault means a non-null value that may not stem from any record, such as the count 0.
	BecomesDefault
	Failing
)

// EmptyFields has the Emptiness of each field by name. A missing field is Unaffected.
type EmptyFields map[string]Emptiness

// affects reports whether a path reads an affected field. The empty path reads the whole value.
func (f EmptyFields) affects(path []string) bool {
	return len(path) == 0 || slices.ContainsFunc(path, func(name string) bool { return f[name] != Unaffected })
}

// Of returns the Emptiness of the result of p. Only SQL is examined in detail. Any other expression
// that reads an affected field gives Failing if it can fail, and else BecomesDefault.
func (f EmptyFields) Of(p *expression.Program) Emptiness {
	if !slices.ContainsFunc(p.Paths(), f.affects) {
		return Unaffected
	}
	if e := p.SQL(); e != nil {
		if result := f.ofSQL(e); result != Unaffected {
			return result
		}
		// ofSQL sees only the fields that e names. Here p reads the whole value, or a nested member
		// with the name of an affected field, so the rule for other expressions applies.
	}
	if p.CanFail() {
		return Failing
	}
	return BecomesDefault
}

// ofSQL returns the worst outcome of e, given those of the fields that it reads.
func (f EmptyFields) ofSQL(e *expr.Expr) Emptiness {
	if e.Op == expr.Field {
		return f[e.Name]
	}

	worst, last := Unaffected, Unaffected
	for _, arg := range e.Args {
		last = f.ofSQL(arg)
		worst = max(worst, last)
	}

	switch {
	// A null or a count of 0 is not expected to cause an overflow, so an operation that can only
	// overflow passes the outcome of its arguments on.
	case worst == Unaffected, worst == Failing, onlyOverflows(e):
		return worst
	// The division cannot newly fail. It could only if its divisor, whose outcome is last, became a
	// default such as the count 0, and were not guarded by NULLIF(x, 0).
	case e.Calls("/", "%") && (last != BecomesDefault || excludesZero(e.Args[1])):
		return worst
	// The operation cannot fail, but may turn a null into a value, as COALESCE(total, 0) does.
	// NULLIF and CASE x WHEN ("CASE OF") only compare and select. They are named because
	// OperationCanFail does not list them as safe.
	case e.Calls("NULLIF", "CASE OF"), !expr.OperationCanFail(e):
		return BecomesDefault
	// The operation can fail. A default may be an invalid argument, and a user's function may
	// reject null too. Any other operation is taken to pass a null on.
	case worst == BecomesDefault, expr.IsUserCall(e):
		return Failing
	}
	return BecomesNull
}

// onlyOverflows reports whether the outermost operation of e fails for nothing but large numbers.
func onlyOverflows(e *expr.Expr) bool {
	return e.Calls("+", "-", "*", "ABS", "ROUND") || e.Op == expr.Cast && e.Type.IsNumber() && e.Args[0].Type.IsNumber()
}

// excludesZero reports whether e is NULLIF(x, 0).
func excludesZero(e *expr.Expr) bool {
	e = withoutCasts(e)
	if !e.Calls("NULLIF") {
		return false
	}
	excluded := withoutCasts(e.Args[1])
	return excluded.Op == expr.Literal && excluded.Name == "0"
}

func withoutCasts(e *expr.Expr) *expr.Expr {
	for e.Op == expr.Cast {
		e = e.Args[0]
	}
	return e
}
