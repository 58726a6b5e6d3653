package rowfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/weirstream/weir/internal/formats/csvscan"
)

// maxTitleRows limits the rows above the header, apart from empty ones.
const maxTitleRows = 20

// separatorLine matches the first line by which a file names its separator.
var separatorLine = regexp.MustCompile(`^"?(?i:sep)=([,;\t|:^~ ])"?[,;\t]*\n`)

// ErrNoHeader means that no row has the names of all columns.
var ErrNoHeader = errors.New("the header lacks the columns")

// candidate is a row that may be the header, split at one separator.
type candidate struct {
	separator  byte
	start, end int
	// cells is nil behind the last row. err is set if the row is no valid CSV, which a title need not be.
	cells []csvscan.Cell
	err   error
	// names has the name of each column up to the last one with a name. missing lists the wanted
	// names that are absent.
	names, missing []string
}

// separators returns the separators that the file may have, and drops a first line such as sep=;.
func (c *CSV) separators() []byte {
	list, end := []byte(",;\t|"), c.lineEnd(0)
	if line := separatorLine.FindSubmatch(c.text[:end]); line != nil {
		list = line[1]
		c.advance(end)
	}
	if c.Separator != 0 {
		return []byte{c.Separator}
	}
	return list
}

// ReadHeader finds the header, which may be below a title. That is the first row with all wanted
// names, in upper or lower case. Without such names, a title shows only in the rows below it, so with
// live, for input that may pause, the first row is the header. A file without rows gives io.EOF.
func (c *CSV) ReadHeader(wanted []string, live bool) error {
	separators := c.separators()
	first := c.candidateAt(0, separators, wanted)
	if first.cells == nil {
		return cmp.Or(c.failure(), io.EOF)
	}

	best := first
	for h, n := first, 0; len(best.missing) > 0 && n < maxTitleRows && h.cells != nil; n++ {
		h = c.candidateAt(h.end, separators, wanted)
		if h.cells != nil && len(h.missing) < len(best.missing) {
			best = h
		}
	}
	if len(wanted) == 0 && !live && len(first.names) < 2 {
		best = c.belowTitle(first, separators)
	}
	if err := c.check(best); err != nil {
		return err
	}

	c.advance(best.start)
	if best.start > first.start {
		c.titleLines = c.Line - 1
	}
	c.Separator, c.Names, c.header, c.length = best.separator, best.names, best.cells, best.end-best.start
	return nil
}

// check returns the reason why h cannot be the header.
func (c *CSV) check(h candidate) error {
	if h.err != nil {
		return c.failAt(h.cells[len(h.cells)-1].Offset, h.err)
	}
	if err := c.checkText(h.cells); err != nil {
		return err
	}
	if h.missing != nil {
		return c.failAt(h.cells[0].Offset, fmt.Errorf("%w %q, and has %.30q; correct the names",
			ErrNoHeader, h.missing, h.names[:min(len(h.names), 20)]))
	}
	seen := map[string]bool{}
	for i, name := range h.names {
		if name != "" && seen[name] {
			return c.failAt(h.cells[i].Offset, fmt.Errorf("the header has the column %.80q twice; rename one", name))
		}
		seen[name] = true
	}
	return nil
}

// candidateAt returns the next row from the index start on that is not empty, split at the separator
// that fits it best.
func (c *CSV) candidateAt(start int, separators []byte, wanted []string) (best candidate) {
	for best.cells == nil && c.has(start) {
		for _, separator := range separators {
			h := candidate{separator: separator, start: start, missing: wanted}
			h.cells, h.end, h.err = c.scan(nil, start, separator)
			if h.err == nil && !slices.ContainsFunc(h.cells, filled) {
				best, start = candidate{}, h.end
				break
			}
			if h.err == nil {
				h.match(wanted)
			} else {
				h.end = c.lineEnd(start)
			}
			if best.cells == nil || h.betterThan(&best, wanted) {
				best = h
			}
		}
	}
	return best
}

// match sets h.names and h.missing. A wanted name takes the cell with exactly its spelling. Without
// such a cell, it takes one that differs only in case.
func (h *candidate) match(wanted []string) {
	for _, c := range h.cells {
		h.names = append(h.names, strings.TrimSpace(string(c.Text)))
	}
	for len(h.names) > 0 && h.names[len(h.names)-1] == "" {
		h.names = h.names[:len(h.names)-1]
	}

	h.missing = nil
	for _, want := range wanted {
		exact := slices.Contains(h.names, want)
		for i, name := range h.names {
			// A cell that is the exact spelling of another wanted name belongs to that name.
			if !exact && strings.EqualFold(name, want) && !slices.Contains(wanted, name) {
				h.names[i] = want
			}
		}
		if !slices.Contains(h.names, want) {
			h.missing = append(h.missing, want)
		}
	}
}

// betterThan reports whether the separator of h fits a row better than that of other.
func (h *candidate) betterThan(other *candidate, wanted []string) bool {
	// A wrong separator can split a quoted cell, whose parts then have its quotes.
	isTorn := func(c csvscan.Cell) bool { return !c.Quoted && bytes.IndexByte(c.Text, '"') >= 0 }
	switch torn := slices.ContainsFunc(other.cells, isTorn); {
	case h.err != nil || other.err != nil:
		return h.err == nil
	case len(h.missing) != len(other.missing):
		return len(h.missing) < len(other.missing)
	case torn != slices.ContainsFunc(h.cells, isTorn):
		return torn
	case len(h.cells) != len(other.cells):
		return len(h.cells) > len(other.cells)
	}
	// In "Name;Price, EUR" the comma is part of a name. A tab wins over a semicolon too, and a | never wins.
	return len(wanted) == 0 && len(h.cells) > 1 && h.separator != '|'
}

// belowTitle returns the header of a file whose columns are not known, and whose first row has a single
// cell. That is the row first, unless a table follows that is wider than all rows above it.
func (c *CSV) belowTitle(first candidate, separators []byte) candidate {
	above, widest := first, 1
	for range maxTitleRows {
		h := c.candidateAt(above.end, separators, nil)
		if h.cells == nil {
			break
		}
		if len(h.names) > widest && c.startsTable(h, h.start > above.end) {
			return h
		}
		above, widest = h, max(widest, len(h.names))
	}
	return first
}

// startsTable reports whether h is a header, and not a value of a single column that contains a
// separator, such as red;green. A header has no cell that looks like a number. The row below it has at
// least two cells, and no more than the header. Also, the row above is empty, or the row below has a
// number.
func (c *CSV) startsTable(h candidate, afterEmptyRow bool) bool {
	below := c.candidateAt(h.end, []byte{h.separator}, nil).names
	isNumber := func(cell string) bool { return cell != "" && !strings.ContainsFunc(cell, unicode.IsLetter) }
	if slices.ContainsFunc(h.names, isNumber) || len(below) < 2 || len(below) > len(h.names) {
		return false
	}
	return afterEmptyRow || slices.ContainsFunc(below, isNumber)
}

// AssumeHeader names the columns of a file without a header. It reports false unless exactly one
// separator splits the first row into that many cells. A single column gets the comma.
func (c *CSV) AssumeHeader(names []string) bool {
	list := c.separators()
	if len(list) > 1 && len(names) > 1 {
		list = slices.DeleteFunc(slices.Clone(list), func(separator byte) bool {
			first := c.candidateAt(0, []byte{separator}, nil)
			return first.err != nil || len(first.cells) != len(names)
		})
		if len(list) != 1 {
			return false
		}
	}
	c.Separator, c.Names = list[0], names
	return true
}
