package rowfile

import (
	"bufio"
	"encoding/csv"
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

var errQuote = errors.New(`a quote is misplaced or not closed; put the value in quotes, ` +
	`and write "" for a quote inside`)

// budget is a reader that fails after left bytes. Its user resets left to maxRow for each row.
type budget struct {
	in   io.Reader
	left int
}

func (b *budget) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, errTooLong
	}
	n, err := b.in.Read(p)
	b.left -= n
	return n, err
}

// headerlessRows reads CSV by the positions of its cells, with the options of Flink's format. Unlike
// CSV, it detects nothing, keeps spaces, and takes any character as the separator.
type headerlessRows struct {
	*Layout
	in     *csv.Reader
	budget *budget
	// With Unquoted, rows are read from lines and not from the CSV reader. line then counts the
	// lines read.
	lines *bufio.Reader
	line  int
	// begun is true after the first row.
	begun bool
}

func newHeaderlessRows(l *Layout, text io.Reader) *headerlessRows {
	h := &headerlessRows{Layout: l, budget: &budget{in: text, left: maxRow}}
	h.lines = bufio.NewReader(h.budget)
	// A file that was converted twice has a second mark. A failure of the input repeats at the next read.
	if start, _ := h.lines.Peek(len(mark)); string(start) == mark {
		_, _ = h.lines.Discard(len(mark))
	}
	h.in = csv.NewReader(h.lines)
	h.in.Comma, h.in.FieldsPerRecord = l.Separator, -1
	if l.Comments {
		h.in.Comment = '#'
	}
	return h
}

// cells returns the next row and its line.
func (h *headerlessRows) cells() (cells []string, line int, err error) {
	if h.Unquoted {
		return h.splitLine()
	}

	if cells, err = h.in.Read(); err == nil {
		line, _ = h.in.FieldPos(0)
	}
	return cells, line, err
}

// splitLine returns the cells of the next line that is neither empty nor a comment, and its number.
// It gives quotes no meaning. The last line of the file needs no line end.
func (h *headerlessRows) splitLine() (cells []string, line int, err error) {
	for {
		text, err := h.lines.ReadString('\n')
		if err != nil && (text == "" || !errors.Is(err, io.EOF)) {
			return nil, 0, err
		}

		h.line++
		text = strings.TrimRight(text, "\r\n")
		if text != "" && (!h.Comments || text[0] != '#') {
			return strings.Split(text, string(h.Separator)), h.line, nil
		}
	}
}

// next returns the next row as an object with the names of h.Columns. A bad quote that spans
// several lines is an error even with Lenient.
func (h *headerlessRows) next() (Row, error) {
	h.budget.left = maxRow
	cells, line, err := h.cells()
	if err == nil && h.SkipsFirst && !h.begun {
		cells, line, err = h.cells()
	}
	h.begun = true

	if bad, ok := errors.AsType[*csv.ParseError](err); ok {
		if bad.Line > bad.StartLine {
			// The CSV reader took the following lines for a part of the quoted cell. Skipping this row
			// would silently lose them, although they may be good rows.
			return Row{Line: bad.StartLine}, errQuote
		}
		return h.damaged(bad.StartLine, errQuote)
	} else if err != nil {
		return Row{}, err
	}

	if len(cells) > len(h.Columns) || len(cells) < len(h.Columns) && !h.Lenient {
		return h.damaged(line, errors.New("the row has more or fewer columns than the table; "+
			"declare all columns in order, and check 'csv.field-delimiter'"))
	}

	var object []byte
	for i, cell := range cells {
		object = lazyjson.AppendQuoted(append(object, ','), []byte(h.Columns[i].Name))
		switch {
		case !utf8.ValidString(cell):
			return h.damaged(line, errors.New("the row is not UTF-8 text; save the file as UTF-8"))
		case cell == "" && !h.Columns[i].IsText, cell != "" && cell == h.Null:
			object = append(object, ":null"...)
		default:
			object = lazyjson.AppendQuoted(append(object, ':'), []byte(cell))
		}
	}
	object[0] = '{' // replaces the comma before the first member
	return Row{Line: line, Value: append(object, '}'), Untyped: true}, nil
}

// damaged returns a row that carries cause if the layout is lenient, and otherwise cause as the
// error.
func (h *headerlessRows) damaged(line int, cause error) (Row, error) {
	if h.Lenient {
		return Row{Line: line, Damage: cause}, nil
	}
	return Row{Line: line}, cause
}
