package top

import (
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/step"
)

// closingLists returns what the windows of an operator with window or top.until contain: a list
// that is emitted once, when its window closes.
func closingLists(r *ranking) window.Contents {
	l := &lists{ranking: r, slack: r.n}
	if r.asRows {
		return windowRows{l}
	}
	return l
}

// windowRows emits each row of a closed list as a result of its own, whose key ends with its
// position. It serves top.output: rows.
type windowRows struct{ *lists }

// Result implements window.Contents. It returns no value, and only puts the rows of the closed window
// into w.list. The window operator calls EmitRows next.
func (w windowRows) Result(*keyed.Call, int64, int64) ([]byte, error) { return nil, w.listMerged() }

// EmitRows implements window.RowEmitter.
func (w windowRows) EmitRows(c *keyed.Call, at int64) error {
	emit := func(value []byte) { c.Emit(value, at) }
	for i := range w.list.ends {
		if err := w.writer.sendObjects(c, i+1, nil, w.list.row(i), emit); err != nil {
			return step.Fatal(err)
		}
	}
	return nil
}
