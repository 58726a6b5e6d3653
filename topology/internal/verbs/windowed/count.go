package windowed

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
)

// counts is a fast path for an aggregate whose only function is count(), which needs no expression.
// It stores the same cells as the general code in contents does.
type counts struct{ *contents }

// countSize is the size of the accumulator, which is the count.
const countSize = 8

func onlyCounts(columns accumulate.Columns) bool {
	return len(columns) == 1 && columns[0].Function == accumulate.Count && columns[0].Argument == nil
}

// Read implements window.Contents.
func (w counts) Read(_ *keyed.Call, r *record.Record) error {
	w.readPartial(r)
	return nil
}

// Add implements window.Contents.
func (w counts) Add(_ *window.Pane, cell []byte) ([]byte, error) {
	if w.isPartial {
		return w.addPartial(cell)
	}
	return nil, addCount(cell, 1)
}

// Merge implements window.Contents. The general code handles the first pane of a result, and a cell
// of the wrong size.
func (w counts) Merge(p *window.Pane, cell []byte) error {
	if len(w.merged) == 0 || len(cell) != countSize {
		return w.contents.Merge(p, cell)
	}
	return addCount(w.merged, binary.BigEndian.Uint64(cell))
}

func addCount(cell []byte, n uint64) error {
	if len(cell) != countSize {
		return errCorrupt
	}
	binary.BigEndian.PutUint64(cell, binary.BigEndian.Uint64(cell)+n)
	return nil
}
