package rowfile

import (
	"bufio"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// separators are the characters that may separate the cells of a header. If several are equally
// frequent, separatorOf picks the one that comes first here.
const separators = "\t;,|"

var errQuote = errors.New(`a quote is misplaced or not closed; put the value in quotes, ` +
	`and write "" for a quote inside`)

// csvRows reads the rows below a header.
type csvRows struct {
	in     *csv.Reader
	budget *budget
	// skipped counts the lines of the file before the first one that the CSV reader gets. line is
	// the line number of the last row. hasTitle is true if lines of a title were skipped.
	skipped, line int
	hasTitle      bool
	// header has the cells of the header as in the file. names has the column names, spelled as
	// they were declared. members has each name as JSON, followed by a colon.
	header, names []string
	members       [][]byte
}

// budget is a reader that fails after left bytes. Its user resets left for each row, so that an
// unclosed quote cannot pull the whole file into memory.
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

// newCSVRows finds and reads the header, which may be below a title. skipped is the number of lines
// that the caller has consumed, and columns are the declared columns, if any. live is true for
// input that may pause, such as a pipe. Without declared columns, a title can only be recognized by
// reading ahead, which could block on such input. So the first line is the header then.
func newCSVRows(in *bufio.Reader, skipped int, columns []string, live bool) (_ format, err error) {
	h := &head{in: in}
	if !h.has(0) {
		return nil, h.err
	}
	// Excel's first line sep=; names the separator. An empty line replaces it, which keeps the line
	// numbers right.
	if separator := h.separatorAt(0); strings.EqualFold(h.lines[0], "sep="+string(separator)+"\n") {
		h.separator, h.lines[0] = separator, "\n"
	}
	first := h.headerWith(columns)
	if len(columns) == 0 && !live {
		first = h.headerBelowTitle()
	}

	c := &csvRows{budget: &budget{in: h.from(first)}, skipped: skipped + first, hasTitle: first > 0}
	c.in = newCSVReader(c.budget, h.separatorAt(first))
	if c.header, err = c.cells(); err != nil {
		return nil, err
	}
	return c, c.nameColumns(columns)
}

// separatorOf returns the most frequent separator outside quotes.
func separatorOf(header string) rune {
	counts, quoted := map[rune]int{}, false
	for _, r := range header {
		if quoted = quoted != (r == '"'); !quoted {
			counts[r]++
		}
	}
	best, most := ',', 0
	for _, r := range separators {
		if counts[r] > most {
			best, most = r, counts[r]
		}
	}
	return best
}

// nameColumns sets c.names and c.members from the header, without its empty cells at the end. Each
// declared column must be in the header. A name that differs only in case gets the declared
// spelling, unless it is itself declared.
func (c *csvRows) nameColumns(declared []string) error {
	seen := map[string]bool{}
	for _, name := range c.header {
		if name != "" && seen[name] {
			return fmt.Errorf("the header has the column %.60q twice; rename one", name)
		}
		seen[name] = true
	}
	for c.names = slices.Clone(c.header); c.names[len(c.names)-1] == ""; {
		c.names = c.names[:len(c.names)-1]
	}
	for _, name := range declared {
		i := slices.IndexFunc(c.names, func(n string) bool {
			return strings.EqualFold(n, name) && !slices.Contains(declared, n)
		})
		switch {
		case seen[name]:
		case i < 0:
			return fmt.Errorf("the header lacks the column %s; "+
				"the header of a CSV file must name all columns of the table", name)
		default:
			c.names[i] = name
		}
	}
	for _, name := range c.names {
		c.members = append(c.members, append(lazyjson.AppendQuoted(nil, []byte(name)), ':'))
	}
	return nil
}

func filled(cell string) bool { return cell != "" }

// cells returns the next row that is not empty.
func (c *csvRows) cells() (cells []string, err error) {
	for !slices.ContainsFunc(cells, filled) {
		c.budget.left, c.line = maxRow, c.line+1
		cells, err = c.in.Read()
		if bad, ok := errors.AsType[*csv.ParseError](err); ok {
			c.line = c.skipped + bad.StartLine
			return nil, errQuote
		} else if err != nil {
			return nil, err
		}
		line, _ := c.in.FieldPos(0)
		c.line = c.skipped + line
		for i, cell := range cells {
			cells[i] = strings.TrimSpace(cell)
			if !utf8.ValidString(cell) || strings.Contains(cell, "\x00") {
				return nil, fmt.Errorf("column %d is not UTF-8 text; save the file as CSV or JSON in UTF-8", i+1)
			}
		}
	}
	return cells, nil
}

// next returns the next row as an object of strings, with null for an empty cell. A row may have
// more cells than the header only if the surplus ones are empty.
func (c *csvRows) next() (Row, error) {
	cells, err := c.cells()
	// Concatenated files repeat the header, so skip a row that equals it. With a single column, such
	// a row may be a real value that happens to equal the column's name.
	for len(cells) > 1 && slices.Equal(cells, c.header) {
		cells, err = c.cells()
	}
	r := Row{Line: c.line, Untyped: true}
	if err != nil {
		return r, err
	}
	if len(cells) < len(c.names) || slices.ContainsFunc(cells[len(c.names):], filled) {
		return r, fmt.Errorf("the row has %d columns, and the header has %d; "+
			"put quotes around each value with %q, and declare the columns if a title is above the header",
			len(cells), len(c.names), c.in.Comma)
	}
	for i, member := range c.members {
		r.Value = append(append(r.Value, ','), member...)
		if cells[i] == "" {
			r.Value = append(r.Value, "null"...)
		} else {
			r.Value = lazyjson.AppendQuoted(r.Value, []byte(cells[i]))
		}
	}
	r.Value = append(r.Value, '}')
	r.Value[0] = '{' // replaces the comma before the first member
	return r, nil
}
