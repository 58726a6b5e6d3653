package accumulate

import (
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/row"
)

// A list and an exact percentile keep all their values, up to a limit. An operator that has a result
// for each record refuses the record that would exceed it (AdmitLimits). A window cannot, because
// the excess may only arise when panes or partial results are merged. So an accumulator beyond its
// limit keeps the first values of its list, or rounds those of its percentile, and its result is an
// error. That is the state of collect(x, n) or approx_percentile_cont, so an edit to such a call
// can go on from there.

// limited is a function with such a limit.
type limited interface {
	// admit returns an error if c has no room for v, which is not null. It changes nothing.
	admit(c cell, v row.Value) error
	// mayExceed reports whether the given number of values can exceed the limit.
	mayExceed(values int64) bool
}

func (f *field) hasLimit() bool {
	l, ok := f.function.(limited)
	return ok && l.mayExceed(math.MaxInt64)
}

// MayExceed reports whether the given number of values can exceed the limit of a field.
func (a *Accumulators) MayExceed(values int64) bool {
	return slices.ContainsFunc(a.limited, func(i int) bool { return a.fields[i].function.(limited).mayExceed(values) })
}

// HasLimits reports whether AdmitLimits can fail.
func (a *Accumulators) HasLimits() bool { return len(a.limited) > 0 }

// AdmitLimits returns an error if Add would take a list or a percentile beyond its limit. It changes
// nothing.
func (a *Accumulators) AdmitLimits(acc []byte, values []row.Value) error {
	if err := a.split(acc, a.cells); err != nil {
		return err
	}
	for _, i := range a.limited {
		if values[i].IsNull() {
			continue
		}
		if err := a.fields[i].function.(limited).admit(a.cells[i], values[i]); err != nil {
			return columnerror.Wrap(a.fields[i].name, err)
		}
	}
	return nil
}

// isSQL reports whether the argument is in the form that the compiler of SQL writes.
func (f Field) isSQL() bool {
	_, isSQL := expression.SQLText(f.Argument)
	return isSQL
}

// approximation returns the call that rounds the values of the percentile f.
func (f Field) approximation() string {
	if f.isSQL() {
		return fmt.Sprintf("APPROX_PERCENTILE(x, %s)", f.Parameter)
	}
	return call(ApproxPercentileCont.String(), f.Argument, f.Parameter)
}

// tooManyValues returns the error of the exact percentile f beyond maxExact.
func (f Field) tooManyValues() error {
	return fmt.Errorf("an exact percentile holds at most 1,000,000 different values of a group; "+
		"write %s instead, which keeps the state and rounds the values", f.approximation())
}

// TooLong returns the error of the list f if that reaches ListBytes with the given number of values.
func (f Field) TooLong(values int64) error {
	return fmt.Errorf("a list holds at most 2 MiB; filter or shorten its values, or keep only the first ones with %s",
		call(f.Function, f.Argument, fmt.Sprint(min(values, defaultCollected))))
}

// ExactCheck is for an edit from the stored fields to fs in which a field becomes Exact. It returns a
// function that fails for a stored accumulator in which such a field has left something out. It
// returns nil if no field becomes exact.
func (fs Fields) ExactCheck(stored Fields) func(acc []byte) error {
	var checked []int
	for at, i := range fs.Match(stored) {
		if i >= 0 && fs[at].Exact && !stored[i].Exact && fs[at].Function == stored[i].Function {
			checked = append(checked, i)
		}
	}
	if checked == nil {
		return nil
	}

	a, invalid := New(stored)
	return func(acc []byte) error {
		if invalid != nil {
			return invalid
		}
		if err := a.split(acc, a.cells); err != nil {
			return err
		}
		for _, i := range checked {
			if err := a.fields[i].function.(lossy).checkExact(a.cells[i]); err != nil {
				return columnerror.Wrap(stored[i].Name, err)
			}
		}
		return nil
	}
}

// lossy is a function that has an Exact form, and another that leaves something out.
type lossy interface {
	// checkExact returns an inexactError if c may lack a value or a digit.
	checkExact(c cell) error
}

// inexactError means that a stored accumulator cannot become exact. fault tells why, and call is the
// one that continues it.
type inexactError struct{ fault, call string }

// Error implements error.
func (e inexactError) Error() string {
	return e.fault + ", so it cannot give an exact result; write " + e.call + " instead, which keeps the state"
}

// OperatorDecides marks an error that a restart would repeat, and that names its own fix.
func (inexactError) OperatorDecides() bool { return true }
