package star

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/weirstream/weir/topology/internal/eval/rowlayout"
)

// textsAndNumber are the columns of the rows of allRows.
var textsAndNumber = []Column{{Index: 0, Text: true}, {Index: 1, Text: true}, {Index: 2}}

// allRows returns the rows in which each column is null or has one of three values.
func allRows() (rows [][]byte) {
	for choices := range 1 << (2 * len(textsAndNumber)) {
		row := make([]byte, rowlayout.FixedSize(len(textsAndNumber)))
		var tail []byte
		for i, c := range textsAndNumber {
			choice := choices >> (2 * i) & 3
			if choice == 3 {
				continue
			}
			bits := uint64(choice)
			if c.Text {
				text := []string{"", "a", "b"}[choice]
				bits, tail = rowlayout.OfText(len(tail), len(text)), append(tail, text...)
			}
			rowlayout.SetPresent(row, i)
			rowlayout.SetBits(row[rowlayout.FlagsSize(len(textsAndNumber)):], i, bits)
		}
		rows = append(rows, slices.Concat(row, tail))
	}
	return rows
}

// Home finds an answer by the picked columns, so a change must ask whenever those differ.
func TestRowsDifferIfTheirPickedColumnsDo(t *testing.T) {
	width, key, rows := len(textsAndNumber), textsAndNumber[1:], allRows()
	first, second := picker{columns: key, width: width}, picker{columns: key, width: width}
	for _, a := range rows {
		for _, b := range rows {
			x, errA := first.pick(a)
			y, errB := second.pick(b)
			differs, err := differ(a, b, width, key)
			err = errors.Join(errA, errB, err)
			if err != nil || differs == bytes.Equal(x, y) {
				t.Fatalf("differ(%x, %x) = %v, %v", a, b, differs, err)
			}
		}
	}
}

func TestDifferRefusesARowThatIsCutShort(t *testing.T) {
	width := len(textsAndNumber)
	for _, row := range allRows() {
		if _, err := differ(row, row[:len(row)-1], width, textsAndNumber); !errors.Is(err, errCorrupt) {
			t.Errorf("without the last byte of %x, the error is %v", row, err)
		}
	}
}
