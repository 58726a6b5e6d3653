package rowfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/csvscan"
)

// CSV reads a file as spreadsheets and exports write it: it finds the separator and the header, and
// skips empty rows and repeated headers. The caller sets the options, and calls ReadHeader or
// AssumeHeader once, and then Next.
type CSV struct {
	window
	// Separator is detected if it is 0.
	Separator byte
	// Names has the name of each column up to the last one with a name. Other names may be empty.
	Names []string

	// header has the cells of the header, and cells those of the current row.
	header, cells []csvscan.Cell
	// titleLines counts the lines above the header, if one of them is a title.
	titleLines int
	// exactSeparator is set for a Layout, whose cells keep their spaces. It may have several bytes, so
	// the scanner gets standIn in its place.
	exactSeparator string
}

// standIn is a byte that no UTF-8 text has.
const standIn = "\xff"

// NewCSV returns a reader of a text with LF line ends.
func NewCSV(text []byte) *CSV { return &CSV{window: wholeText(text)} }

// Next returns a cell for each of c.Names, or io.EOF. The cells are valid until the next call, and
// their offsets count from c.Offset.
func (c *CSV) Next() (_ []csvscan.Cell, err error) {
	for c.cells = c.cells[:0]; !slices.ContainsFunc(c.cells, filled) || c.repeatsHeader(); {
		c.advance(c.length)
		if !c.has(0) {
			return nil, cmp.Or(c.failure(), io.EOF)
		}
		if c.cells, c.length, err = c.scan(c.cells, 0, c.Separator); err != nil {
			return nil, c.failAt(c.cells[len(c.cells)-1].Offset, fmt.Errorf("column %d: %w", len(c.cells), err))
		}
	}

	switch has, want := len(c.cells), len(c.Names); {
	case has < want:
		return nil, c.failAt(c.cells[has-1].Offset,
			fmt.Errorf("the row ends after column %d of %d; complete it, or remove it", has, want))
	case slices.ContainsFunc(c.cells[want:], filled):
		return nil, c.failAt(c.cells[want].Offset, fmt.Errorf("the row has %d columns, expected %d; put quotes around "+
			"a value that contains %q, and declare the columns if a title is above the header", has, want, c.Separator))
	}
	if isText(c.text[:c.length]) && c.Separator < utf8.RuneSelf { // the cells are then text too
		return c.cells[:len(c.Names)], nil
	}
	return c.cells[:len(c.Names)], c.checkText(c.cells)
}

func isText(text []byte) bool { return utf8.Valid(text) && bytes.IndexByte(text, 0) < 0 }

func filled(c csvscan.Cell) bool { return len(c.Text) > 0 }

// repeatsHeader reports whether the current row is the header again, as in concatenated files. With
// a single column, such a row may be a value that happens to equal the column's name.
func (c *CSV) repeatsHeader() bool {
	return len(c.cells) > 1 && slices.EqualFunc(c.cells, c.header, func(cell, name csvscan.Cell) bool {
		return bytes.Equal(bytes.TrimPrefix(cell.Text, []byte(mark)), name.Text)
	})
}

func (c *CSV) checkText(cells []csvscan.Cell) error {
	for i, cell := range cells {
		if !isText(cell.Text) {
			return c.failAt(cell.Offset, fmt.Errorf("column %d is not UTF-8 text; save the file as CSV or JSON in UTF-8", i+1))
		}
	}
	return nil
}

// scan returns the cells of the row at the index start, in the memory of buffer, and the index behind
// that row. After an error, the last cell is the bad one.
func (c *CSV) scan(buffer []csvscan.Cell, start int, separator byte) (cells []csvscan.Cell, end int, err error) {
	split := func(text []byte, offset int) bool {
		s := csvscan.Scanner{Text: text, Separator: separator, Trim: c.exactSeparator == "", Offset: offset}
		if !s.Trim {
			s.Text = bytes.ReplaceAll(text, []byte(c.exactSeparator), []byte(standIn))
		}
		cells, err = s.Row(buffer[:0])
		return !errors.Is(err, csvscan.ErrOpenQuote)
	}

	end = c.lineEnd(start)
	closed := split(c.text[:end], start)
	if !closed {
		// Each further line begins inside a quote. Splitting it alone keeps the time linear.
		for !closed && c.has(end) {
			line := end
			end = c.lineEnd(line)
			closed = split(append([]byte{'"'}, c.text[line:end]...), 0)
		}
		split(c.text[:end], start)
	}
	if !closed || c.text[end-1] != '\n' {
		err = cmp.Or(c.failure(), err)
	}
	return cells, end, err
}

// WithoutFormula returns 007 for the cell ="007", which exports write to keep a spreadsheet from
// dropping the zeros. It returns other cells unchanged.
func WithoutFormula(text []byte) []byte {
	inner, ok := bytes.CutPrefix(text, []byte(`="`))
	if ok && len(inner) > 0 && bytes.IndexByte(inner, '"') == len(inner)-1 {
		return inner[:len(inner)-1]
	}
	return text
}
