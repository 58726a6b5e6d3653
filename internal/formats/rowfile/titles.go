package rowfile

import (
	"bufio"
	"cmp"
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"
	"unicode"
)

// A CSV file from a spreadsheet or a bank often has a title above its header. This file finds the
// line with the header, and reads as little as it can.

// maxTitleLines limits the lines above a header.
const maxTitleLines = 20

// head has the first lines of a CSV file. It reads no more of them than the search for the header needs.
type head struct {
	in *bufio.Reader
	// lines are each limited by the buffer of in.
	lines []string
	// err is the error that ended the reading of lines: io.EOF, bufio.ErrBufferFull for a very long
	// line, or a failure of the input.
	err error
	// separator is the character that a first line such as "sep=;" names. It is 0 without that line.
	separator rune
}

// has reports whether the file has line i.
func (h *head) has(i int) bool {
	for i >= len(h.lines) && h.err == nil {
		var line []byte
		line, h.err = h.in.ReadSlice('\n')
		if len(line) > 0 {
			h.lines = append(h.lines, string(line))
		}
	}
	return i < len(h.lines)
}

// from returns the file from line i on.
func (h *head) from(i int) io.Reader {
	return io.MultiReader(strings.NewReader(strings.Join(h.lines[i:], "")), h)
}

// Read reads the part of the file after h.lines. A line that was too long for the buffer has ended
// only the search for the header, so its error is not passed on.
func (h *head) Read(p []byte) (int, error) {
	if h.err != nil && !errors.Is(h.err, bufio.ErrBufferFull) {
		return 0, h.err
	}
	return h.in.Read(p)
}

func (h *head) separatorAt(i int) rune { return cmp.Or(h.separator, separatorOf(h.lines[i])) }

// cells returns the cells of line i up to the last filled one.
func (h *head) cells(i int, separator rune) []string {
	cells, _ := newCSVReader(strings.NewReader(h.lines[i]), separator).Read() // a title need not be valid CSV
	for n := range cells {
		cells[n] = strings.TrimSpace(cells[n])
	}
	for len(cells) > 0 && cells[len(cells)-1] == "" {
		cells = cells[:len(cells)-1]
	}
	return cells
}

// newCSVReader returns a reader that accepts rows of any length, and ignores white space before a
// cell. With tabs as separators it keeps white space, because trimming would swallow empty cells.
func newCSVReader(in io.Reader, separator rune) *csv.Reader {
	r := csv.NewReader(in)
	r.Comma, r.FieldsPerRecord, r.TrimLeadingSpace = separator, -1, separator != '\t'
	return r
}

// headerWith returns the index of the first line that names all columns. Without one, it returns the
// line that names the most.
func (h *head) headerWith(columns []string) (best int) {
	most := 0
	for i := 0; most < len(columns) && i <= maxTitleLines && h.has(i); i++ {
		cells, named := h.cells(i, h.separatorAt(i)), 0
		for _, name := range columns {
			if slices.ContainsFunc(cells, func(cell string) bool { return strings.EqualFold(cell, name) }) {
				named++
			}
		}
		if named > most {
			best, most = i, named
		}
		// An open quote at the end of the first line is taken for a header with a line break in a
		// name. The next line continues that header, and must not be chosen in its place.
		if i == 0 && strings.Count(h.lines[0], `"`)%2 == 1 {
			break
		}
	}
	return best
}

// headerBelowTitle returns the index of the header line in a file whose columns are not known. That
// is 0, unless the file starts with a single cell, and a table follows that has more cells in a line
// than all lines above it.
func (h *head) headerBelowTitle() int {
	widest := 0
	for i := 0; i <= maxTitleLines && h.has(i+1); i++ {
		width := len(h.cells(i, h.separatorAt(i)))
		switch {
		// The first line that is not empty is the header if it has several cells, or if it opens a
		// quote, as a name with a line break does.
		case widest == 0 && (width > 1 || strings.Count(h.lines[i], `"`)%2 == 1):
			return 0
		case widest > 0 && width > widest && h.startsTable(i):
			return i
		}
		widest = max(widest, width)
	}
	return 0
}

// startsTable reports whether line i is a header, and not a value of a single column that contains
// a separator, such as red;green. A header has no cell that looks like a number. The line below it
// has at least two cells, and no more than the header. Also, the line above is empty, or the line
// below has a number.
func (h *head) startsTable(i int) bool {
	separator := h.separatorAt(i)
	names, below := h.cells(i, separator), h.cells(i+1, separator)
	isNumber := func(cell string) bool { return cell != "" && !strings.ContainsFunc(cell, unicode.IsLetter) }
	if slices.ContainsFunc(names, isNumber) || len(below) < 2 || len(below) > len(names) {
		return false
	}
	return len(h.cells(i-1, separator)) == 0 || slices.ContainsFunc(below, isNumber)
}
