// Package display prints the rows of a query as JSON, as a table, or as a table that updates in
// place. In a table, no value can send a control character to the terminal.
package display

import (
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/mattn/go-runewidth"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// pageBytes is the size of the rows that a Printer holds and aligns at once.
const pageBytes = 256 << 10

// maxPadding limits the width to which one long value stretches its column.
const maxPadding = 200

// Printer prints rows in pages. The columns of a table widen when a later page needs that.
type Printer struct {
	// Variants marks the columns whose strings keep their quotes, so that "7" differs from 7. It may
	// be nil.
	Variants []bool

	out  io.Writer
	json bool
	// header is nil once it is printed.
	header []string
	layout layout
	// page has the cells that are not printed yet, with size bytes.
	page [][]string
	size int
	err  error
}

// NewPrinter returns a printer of a table with the given columns, or of JSON Lines.
func NewPrinter(out io.Writer, columns []string, asJSON bool) *Printer {
	return &Printer{out: out, json: asJSON, header: headerOf(columns)}
}

func headerOf(columns []string) (header []string) {
	for _, name := range columns {
		header = append(header, Text(name))
	}
	return header
}

// Indent moves the header two cells to the right, to line up with rows that begin with "+ " or "- ".
func (p *Printer) Indent() {
	if p.header != nil {
		p.header[0] = "  " + p.header[0]
	}
}

// Row adds a JSON object after a mark, which is a prefix such as the "+ " or "- " of a change, or
// is empty. Flush and Close return any error.
func (p *Printer) Row(mark string, object []byte) {
	var line []string
	if !p.json {
		line = cells(object, p.Variants)
	}
	if line == nil {
		line = []string{string(object)}
	}
	line[0] = mark + line[0]
	p.page, p.size = append(p.page, line), p.size+len(object)
	if p.size >= pageBytes {
		p.print()
	}
}

// Flush prints the rows so far.
func (p *Printer) Flush() error {
	if len(p.page) > 0 {
		p.print()
	}
	return p.err
}

// Close is Flush, but also prints the header of a table without rows.
func (p *Printer) Close() error {
	p.print()
	return p.err
}

// print writes and empties the page. The first page of a table starts with the header. After a
// write has failed, nothing more is written.
func (p *Printer) print() {
	if !p.json && p.header != nil {
		p.page, p.header = slices.Insert(p.page, 0, p.header), nil
	}
	if !p.json {
		p.layout.widen(p.page)
	}
	var text []byte
	for _, line := range p.page {
		text = append(p.layout.appendLine(text, line), '\n')
	}
	p.page, p.size = nil, 0
	if p.err == nil && text != nil {
		_, p.err = p.out.Write(text)
	}
}

// layout has the width of each column, in cells of the terminal.
type layout struct{ widths []int }

// gap is the number of spaces between two columns.
const gap = 2

func (l *layout) widen(lines [][]string) {
	for _, line := range lines {
		for i, text := range line {
			if i == len(l.widths) {
				l.widths = append(l.widths, 0)
			}
			l.widths[i] = max(l.widths[i], min(runewidth.StringWidth(text), maxPadding))
		}
	}
}

func (l *layout) appendLine(dst []byte, line []string) []byte {
	for i, text := range line {
		dst = append(dst, text...)
		if i < len(line)-1 {
			dst = append(dst, strings.Repeat(" ", max(l.widths[i]-runewidth.StringWidth(text), 0)+gap)...)
		}
	}
	return dst
}

// cells returns the text of each member of a row, in the order of the columns.
func cells(object []byte, variants []bool) (line []string) {
	_ = lazyjson.Members(object, func(_, value []byte) error { // a query emits only valid objects
		line = append(line, cell(value, len(line) < len(variants) && variants[len(line)]))
		return nil
	})
	return line
}

// cell shows a JSON value. It quotes a string that would look like null or like nothing, and every
// string of a VARIANT.
func cell(value []byte, isVariant bool) string {
	v, _ := row.FromJSON(value) // a query emits only valid JSON
	switch text := string(v.Text()); {
	case v.IsNull():
		return "NULL"
	case v.Kind() != row.IsString, isVariant:
		return Text(string(value))
	case text == "", text == "NULL":
		return strconv.Quote(text)
	default:
		return Text(text)
	}
}

// Text quotes a text that would disturb the terminal.
func Text(text string) string {
	if !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) }) {
		return strconv.Quote(text)
	}
	return text
}
