package skip

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// ChangesUnless applies a condition to the changes of a table. A row that fails the condition
// counts as absent, so an update can become an insertion or a deletion.
type ChangesUnless struct{ Condition *expression.Program }

// New implements Test. The function drops a change if all the rows that it has fail the condition.
// A row for which the condition gives an error does not count as failing, because keeping is safe.
func (u ChangesUnless) New(f *expression.Frame) step.Func {
	var one record.Record
	fails := func(value []byte) bool {
		if value == nil {
			return false
		}
		one.Value = value
		f.Load(&one)
		v, err := u.Condition.Eval(f)
		return err == nil && v != row.OfBool(true)
	}

	return verb.Func(func(b *record.Batch, r *record.Record) (bool, error) {
		before, after, err := change.Rows(r.Value)
		if err != nil {
			return false, err
		}
		// A final change declares that a row can no longer change. It has that row on both sides.
		if change.IsFinal(r.Value) {
			return !fails(before), nil
		}

		switch failed, failsNow := fails(before), fails(after); {
		// No row is left on either side of the change.
		case failed && (failsNow || after == nil), failsNow && before == nil:
			return false, nil
		case failed:
			r.Value = change.Pack(b, nil, after)
		case failsNow:
			r.Value = change.Pack(b, before, nil)
		}
		return true, nil
	})
}
