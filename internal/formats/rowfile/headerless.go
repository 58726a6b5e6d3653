package rowfile

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// Layout describes a file whose format is declared.
type Layout struct {
	// Columns is nil for JSON. Otherwise the file is CSV, and its cells belong to these columns by
	// position, not by the names in a header.
	Columns   []Column
	Separator rune
	// Null is the text of a null, or empty.
	Null string
	// Comments is true if the lines that begin with # are skipped.
	Comments bool
	// SkipsFirst is true if the first row is a header, whose names do not matter.
	SkipsFirst bool
	// Unquoted is true if a quote is an ordinary character.
	Unquoted bool
	// Lenient has two effects. A row may lack its last columns. And a damaged row, such as one with
	// too many columns, does not make the reader fail: it is returned with Row.Damage, so that the
	// error policy of its table can decide whether to skip it.
	Lenient bool
}

// Column is a declared column.
type Column struct {
	Name string
	// IsText is true if an empty cell of a Layout is the empty string, and not null.
	IsText bool
	// IsNumber is true if the cells below a header may have decimal commas, or marks between thousands.
	IsNumber bool
}

// NewReader returns a reader for a file with the layout.
func (l *Layout) NewReader(name string, in io.Reader) *Reader {
	return &Reader{name: name, in: in, layout: l}
}

// headerlessRows reads CSV by the positions of its cells.
type headerlessRows struct {
	CSV
	layout *Layout
	// begun is true after the first row.
	begun bool
}

// nextCells returns the next row that is neither an empty line nor a comment.
func (h *headerlessRows) nextCells() (cells []string, err error) {
	h.advance(h.length)
	for h.has(0) && (h.text[0] == '\n' || h.text[0] == '#' && h.layout.Comments) {
		h.advance(h.lineEnd(0))
	}
	if !h.has(0) {
		return nil, cmp.Or(h.failure(), io.EOF)
	}

	separator := string(h.layout.Separator)
	if h.layout.Unquoted {
		h.length = h.lineEnd(0)
		line, ends := strings.CutSuffix(string(h.text[:h.length]), "\n")
		if !ends {
			err = h.failure()
		}
		return strings.Split(line, separator), err
	}
	h.exactSeparator = separator
	h.cells, h.length, err = h.scan(h.cells, 0, standIn[0])
	for _, cell := range h.cells {
		cells = append(cells, strings.ReplaceAll(string(cell.Text), standIn, separator))
	}
	return cells, err
}

// next returns the next row as an object with the names of the layout's columns.
func (h *headerlessRows) next() (Row, error) {
	cells, err := h.nextCells()
	if err == nil && h.layout.SkipsFirst && !h.begun {
		cells, err = h.nextCells()
	}
	h.begun = true

	switch text := h.text[:h.length]; {
	case err == nil && !utf8.Valid(text):
		return h.damaged(errors.New("the row is not UTF-8 text; save the file as UTF-8"))
	case err == nil:
		return h.object(cells)
	// Skipping a bad quote that spans lines would silently lose them, although they may be good rows.
	case errors.Is(err, h.err), errors.Is(err, errTooLong), bytes.Contains(bytes.TrimSpace(text), []byte("\n")):
		return Row{Line: h.Line}, err
	}
	return h.damaged(err)
}

func (h *headerlessRows) object(cells []string) (Row, error) {
	if len(cells) > len(h.layout.Columns) || len(cells) < len(h.layout.Columns) && !h.layout.Lenient {
		return h.damaged(errors.New("the row has more or fewer columns than the table; " +
			"declare all columns in order, and check 'csv.field-delimiter'"))
	}

	var object []byte
	for i, cell := range cells {
		object = lazyjson.AppendQuoted(append(object, ','), []byte(h.layout.Columns[i].Name))
		if cell == "" && !h.layout.Columns[i].IsText || cell != "" && cell == h.layout.Null {
			object = append(object, ":null"...)
		} else {
			object = lazyjson.AppendQuoted(append(object, ':'), []byte(cell))
		}
	}
	object[0] = '{' // replaces the comma before the first member
	return Row{Line: h.Line, Value: append(object, '}'), Untyped: true}, nil
}

// damaged returns a row that carries cause if the layout is lenient, and otherwise cause as the
// error.
func (h *headerlessRows) damaged(cause error) (Row, error) {
	if h.layout.Lenient {
		return Row{Line: h.Line, Damage: cause}, nil
	}
	return Row{Line: h.Line}, cause
}
