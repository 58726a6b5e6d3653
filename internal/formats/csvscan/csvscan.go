// Package csvscan splits CSV into cells, for the records of topics and for files.
//
// Package encoding/csv does not tell whether a cell was quoted, which separates null from an empty
// string, and it needs an io.Reader for each record.
package csvscan

import (
	"bytes"
	"errors"
	"fmt"
)

// MaxColumns limits the cells of a row. It is the width of a spreadsheet.
const MaxColumns = 16_384

// Cell is one value of a row.
type Cell struct {
	// Text is a view into the scanned text, unless the cell contains a quote.
	Text   []byte
	Quoted bool
	// Offset is the index of the cell's first byte in the scanned text.
	Offset int
}

// Scanner splits text into rows. A row ends at an LF outside quotes.
type Scanner struct {
	Text      []byte
	Separator byte
	// Trim removes the space around cells without quotes, and permits space around quotes.
	Trim bool
	// Offset is the index of the next byte.
	Offset int
}

// ErrOpenQuote means that the text ends inside a quoted cell.
var ErrOpenQuote = errors.New(`the quote is not closed; write "" for a quote inside quotes`)

var (
	errAfterQuote = errors.New(`text follows the closing quote; write "" for a quote inside quotes`)
	errTooWide    = fmt.Errorf("the row has more than %d columns", MaxColumns)
)

// More reports whether text is left.
func (s *Scanner) More() bool { return s.Offset < len(s.Text) }

// Row appends the cells of the next row, at least one. After an error, the last cell is the bad one.
func (s *Scanner) Row(cells []Cell) ([]Cell, error) {
	for {
		c, err := s.cell()
		cells = append(cells, c)
		if len(cells) > MaxColumns {
			err = errTooWide
		}
		if err != nil || !s.More() {
			return cells, err
		}
		s.Offset++
		if s.Text[s.Offset-1] == '\n' {
			return cells, nil
		}
	}
}

// inCell reports whether a next byte exists, and is neither a separator nor the end of a row.
func (s *Scanner) inCell() bool {
	return s.More() && s.Text[s.Offset] != s.Separator && s.Text[s.Offset] != '\n'
}

func (s *Scanner) skipSpace() {
	for s.Trim && s.inCell() && isSpace(s.Text[s.Offset]) {
		s.Offset++
	}
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\r' }

// cell reads one cell, and stops before the separator or the line break that ends it.
func (s *Scanner) cell() (Cell, error) {
	s.skipSpace()
	if s.More() && s.Text[s.Offset] == '"' {
		return s.quoted()
	}
	c := Cell{Offset: s.Offset}
	text, end, separator := s.Text, s.Offset, s.Separator // these stay in registers, unlike the fields
	for end < len(text) && text[end] != separator && text[end] != '\n' {
		end++
	}
	c.Text, s.Offset = text[c.Offset:end], end
	if s.Trim {
		c.Text = bytes.TrimSpace(c.Text)
	}
	return c, nil
}

// quoted reads a cell that begins with a quote. A doubled quote inside stands for one quote. The
// loop reads "a""b" as the two adjacent parts "a" and "b", so several parts mean that the text has
// quotes to undouble.
func (s *Scanner) quoted() (Cell, error) {
	c, parts := Cell{Offset: s.Offset, Quoted: true}, 0
	for ; s.More() && s.Text[s.Offset] == '"'; parts++ {
		n := bytes.IndexByte(s.Text[s.Offset+1:], '"')
		if n < 0 {
			return c, ErrOpenQuote
		}
		s.Offset += n + 2
	}
	c.Text = s.Text[c.Offset+1 : s.Offset-1]
	if parts > 1 {
		c.Text = bytes.ReplaceAll(c.Text, []byte(`""`), []byte(`"`))
	}
	s.skipSpace()
	if s.inCell() {
		return c, errAfterQuote
	}
	return c, nil
}
