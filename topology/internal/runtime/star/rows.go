package star

import (
	"errors"

	"github.com/weirstream/weir/topology/internal/eval/rowlayout"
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
