package star

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/step"
)

// Each change of the fact goes to one asker for each join, and to one versioner, which feeds home.
// A change asks a join when it is passed on to that join to get the dimension's row. Askers and the
// versioner both decide that with keyWatch, so home knows which answers to wait for.

// keyWatch tells whether a change of the fact concerns the foreign key of one join.
type keyWatch struct {
	// columns has the columns of the foreign key, and width is the fact's number of columns.
	columns []Column
	width   int
}

func (l *Layout) watchKey(i int) keyWatch { return keyWatch{l.keyColumns(i), l.factWidth()} }

// changes reports whether the fact is new or deleted, or has other values in the columns of the key.
func (w *keyWatch) changes(before, after []byte) (bool, error) {
	if before == nil || after == nil {
		return before != nil || after != nil, nil
	}
	return differ(before, after, w.width, w.columns)
}

// asker is the result of Layout.Ask. Its pickers reduce the old and the new row to the columns of
// the foreign key.
type asker struct {
	key           keyWatch
	before, after picker
}

// Ask returns the function that turns the changes of the fact into those of the left table of join
// i. It drops a change that keeps the foreign key, and leaves all other columns null.
func (l *Layout) Ask(i int) step.Func {
	j := &l.Joins[i]
	left := picker{columns: make([]Column, len(j.Left)), width: l.factWidth()}
	// A picker has only one real row, its input 0. A column that is taken from input 1 is null.
	for at := range left.columns {
		left.columns[at].Input = 1
	}
	for _, at := range j.Key {
		left.columns[at] = j.Left[at]
	}
	return &asker{key: l.watchKey(i), before: left, after: left}
}

// Apply implements step.Func.
func (a *asker) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	before, after, err := change.Rows(r.Value)
	if err == nil {
		keep, err = a.key.changes(before, after)
	}
	if err != nil || !keep {
		return false, err
	}

	if before != nil {
		before, err = a.before.pick(before)
	}
	if err == nil && after != nil {
		after, err = a.after.pick(after)
	}
	r.Value = change.Pack(b, before, after)
	return err == nil, err
}

// versioner is the result of Layout.Versions. Element i watches the foreign key of join i.
type versioner []keyWatch

// Versions returns the function that turns the changes of the fact into records for home.
func (l *Layout) Versions() step.Func {
	var keys versioner
	for i := range l.Joins {
		keys = append(keys, l.watchKey(i))
	}
	return keys
}

// Apply implements step.Func. It replaces a change by a version (messages.go), which has the new
// row and the joins that the change has asked. A deletion waits for no answer.
func (keys versioner) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	before, after, err := change.Rows(r.Value)
	if err != nil || before == nil && after == nil {
		return false, err
	}

	v := version{row: after}
	for i := 0; i < len(keys) && after != nil; i++ {
		asks, err := keys[i].changes(before, after)
		if err != nil {
			return false, err
		}
		if asks {
			v.asked |= 1 << i
		}
	}
	r.Value = v.append(b.Alloc(v.sizeBound())[:0])
	return true, nil
}
