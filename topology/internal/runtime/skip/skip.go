// Package skip drops the rows that cannot be part of a join's result. Keeping a row is
// always right, so a test keeps each row that it cannot judge, and stores nothing in a checkpoint.
package skip

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Test tells which rows a join needs.
type Test interface {
	// New returns the test for one subtask. f runs its expressions.
	New(f *expression.Frame) step.Func
}

// mustPass reports whether r is a tombstone, or may have to be reported as late.
func mustPass(r *record.Record) bool { return r.Value == nil || r.Due() > r.Timestamp }

// Unless drops the rows for which a condition is false or null.
type Unless struct{ Condition *expression.Program }

// New implements Test. The step from which the condition comes reports its errors.
func (u Unless) New(f *expression.Frame) step.Func {
	return verb.Func(func(_ *record.Batch, r *record.Record) (bool, error) {
		if mustPass(r) {
			return true, nil
		}

		f.Load(r)
		v, err := u.Condition.Eval(f)
		return err != nil || v == row.OfBool(true), nil //nolint:nilerr // the row goes on to the step that reports it
	})
}
