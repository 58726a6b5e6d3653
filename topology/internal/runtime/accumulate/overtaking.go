package accumulate

import (
	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/internal/runtime/position"
	"github.com/weirstream/weir/topology/row"
)

// A running aggregate takes its records as they arrive. If those of a key can overtake each other,
// first and last store the marks of package position in the tail, where a window stores the order of
// time. Each field has its own, because it ignores null. A value without marks counts by arrival.

// ComparePositions makes Add choose the values of first and last by *current, which the caller sets to
// the position of each record.
func (a *Accumulators) ComparePositions(current *position.Position) {
	for _, f := range a.fields {
		if e, ok := f.function.(*edge); ok {
			e.current, a.positioned = current, true
		}
	}
}

// addAtPosition is add for a record at f.current.
func (f *edge) addAtPosition(c *cell, v row.Value) error {
	marks, _, ok := sized.Cut(c.tail)
	if !ok && len(c.tail) > 0 {
		return errCorrupt
	}

	var loses bool
	if f.last {
		f.marks, loses = f.current.Advance(f.marks[:0], marks)
	} else {
		f.marks, loses = f.current.Append(f.marks[:0]), len(c.tail) > 0 && !f.current.Precedes(marks)
	}
	if !loses {
		v.PutFixed(c.slot)
		f.buf = append(sized.Append(f.buf[:0], f.marks), v.Text()...)
		c.tail = f.buf
	}
	return nil
}
