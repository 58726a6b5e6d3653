package star

import (
	"errors"

	"github.com/weirstream/weir/topology/internal/eval/rowlayout"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/step"
)

// This file copies columns between rows without decoding them. A row has flags for its non-null
// columns, a slot of fixed size for each column, and a tail with the texts; see package rowlayout.

var errCorrupt = step.Fatal(errors.New("a fact or a dimension of a star join is corrupt"))

// input is a row with its number of columns. If the row is nil, all columns are null.
type input struct {
	row   []byte
	width int
}

// appendRow appends a row that has the given columns of the inputs. The result is never nil.
func appendRow(dst []byte, columns []Column, inputs []input) ([]byte, error) {
	for _, in := range inputs {
		if in.row != nil && len(in.row) < rowlayout.FixedSize(in.width) {
			return nil, errCorrupt
		}
	}
	if dst == nil {
		dst = []byte{}
	}

	start := len(dst)
	dst = append(dst, make([]byte, rowlayout.FixedSize(len(columns)))...)
	slots, tail := start+rowlayout.FlagsSize(len(columns)), len(dst)
	for i, c := range columns {
		in := &inputs[c.Input]
		if in.row == nil || rowlayout.IsNull(in.row, c.Index) {
			continue
		}

		fromSlots, fromTail := rowlayout.Cut(in.row, in.width)
		bits := rowlayout.Bits(fromSlots, c.Index)
		// The slot of a text has its place in the tail, which differs in the new row.
		if c.Text {
			from, to := rowlayout.Text(bits)
			if to > uint64(len(fromTail)) {
				return nil, errCorrupt
			}
			text := fromTail[from:to]
			bits = rowlayout.OfText(len(dst)-tail, len(text))
			dst = append(dst, text...)
		}
		rowlayout.SetPresent(dst[start:], i)
		rowlayout.SetBits(dst[slots:], i, bits)
	}
	return dst, nil
}

// differ reports whether two rows of the given width have other values in any of the columns.
func differ(a, b []byte, width int, columns []Column) (bool, error) {
	if min(len(a), len(b)) < rowlayout.FixedSize(width) {
		return false, errCorrupt
	}
	for _, c := range columns {
		x, xOK := valueOf(a, width, c)
		y, yOK := valueOf(b, width, c)
		if !xOK || !yOK {
			return false, errCorrupt
		}
		if !change.Same(x, y) {
			return true, nil
		}
	}
	return false, nil
}

// valueOf returns the text or the slot of a column, or nil for null. ok is false if the row is corrupt.
func valueOf(row []byte, width int, c Column) (value []byte, ok bool) {
	if rowlayout.IsNull(row, c.Index) {
		return nil, true
	}
	slots, tail := rowlayout.Cut(row, width)
	if !c.Text {
		return rowlayout.Slot(slots, c.Index), true
	}
	from, to := rowlayout.Text(rowlayout.Bits(slots, c.Index))
	if to > uint64(len(tail)) {
		return nil, false
	}
	return tail[from:to], true
}

// picker copies some columns of a row into its own memory.
type picker struct {
	// columns lists the columns to copy. Input 0 is the row given to pick. Input 1 is an absent
	// row, so a column with that Input is always null.
	columns []Column
	width   int
	buf     []byte
}

// pick returns a row that is valid until the next call.
func (p *picker) pick(row []byte) (_ []byte, err error) {
	inputs := [...]input{{row, p.width}, {}}
	p.buf, err = appendRow(p.buf[:0], p.columns, inputs[:])
	return p.buf, err
}

// questionPicker returns the picker of the question that a fact asks join i: the columns from which
// the foreign key is computed.
func (l *Layout) questionPicker(i int) picker {
	return picker{columns: l.keyColumns(i), width: l.factWidth()}
}
