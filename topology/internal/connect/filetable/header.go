package filetable

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/connect/csvtext"
)

// maxTitleRows limits the rows above the header, apart from empty ones.
const maxTitleRows = 20

// separatorLine matches the first line by which a file names its separator.
var separatorLine = regexp.MustCompile(`^"?(?i:sep)=([,;\t|:^~ ])"?[,;\t]*\n`)

// header is a row that may name the columns.
type header struct {
	// rest scans the rows that follow.
	rest  csvtext.Scanner
	cells []csvtext.Cell
	// names has the name of each column. missing lists the fields and key columns that are absent.
	names, missing []string
}

// scanners returns a scanner for each separator that the file may have. csv.separator decides if it
// is set, and else a first line such as sep=; does. Without either, the four usual ones are tried.
func (b *builder) scanners() (list []csvtext.Scanner) {
	separators, start := []byte(",;\t|"), 0
	if line := separatorLine.FindSubmatch(b.text); line != nil {
		separators, start = line[1], len(line[0])
	}
	if b.CSV.Separator != 0 {
		separators = []byte{b.CSV.Separator}
	}
	for _, separator := range separators {
		list = append(list, csvtext.Scanner{Text: b.text, Separator: separator, Trim: true, Offset: start})
	}
	return list
}

// wanted returns the names of the declared fields, and then those of the other key columns.
func (b *builder) wanted() (names []string) {
	for _, f := range b.Fields {
		names = append(names, f.Name)
	}
	for _, name := range b.Key {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// findHeader returns the first row that has all wanted names with one of the separators. An export
// may have title rows above its header, so the first rows are all tried. If none has all names, the
// error describes the closest.
func (b *builder) findHeader() (best header, err error) {
	if b.CSV.Header == "false" {
		return b.declaredHeader()
	}
	for _, s := range b.scanners() {
		for range maxTitleRows + 1 {
			cells, err := nextRow(&s, nil)
			if err != nil || cells == nil {
				break
			}
			if h := newHeader(s, cells, b.wanted()); h.betterThan(&best) {
				best = h
			}
		}
	}
	switch {
	case best.cells == nil:
		return best, b.errorAt(0, "the file has no readable header, expected a row with the columns %q", b.wanted())
	case best.missing != nil:
		return best, b.errorAt(best.cells[0].Offset, "the header lacks the columns %q, and has %.30q; "+
			"correct the names, or set csv.separator or csv.header", best.missing, best.names[:min(len(best.names), 20)])
	}
	seen := map[string]bool{}
	for i, name := range best.names {
		if name != "" && seen[name] {
			return best, b.errorAt(best.cells[i].Offset, "the header has the column %.80q twice; rename one", name)
		}
		seen[name] = true
	}
	return best, nil
}

// newHeader matches the cells with the wanted names. A wanted name takes the cell with exactly its
// spelling. Without such a cell, it takes one that differs only in case.
func newHeader(rest csvtext.Scanner, cells []csvtext.Cell, wanted []string) header {
	h := header{rest: rest, cells: cells}
	for _, c := range cells {
		h.names = append(h.names, strings.TrimSpace(string(c.Text)))
	}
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
	return h
}

// betterThan reports whether h is more likely the header than other. It prefers fewer missing
// names, then the earlier row, and then more cells.
func (h *header) betterThan(other *header) bool {
	switch {
	case other.cells == nil:
		return true
	case len(h.missing) != len(other.missing):
		return len(h.missing) < len(other.missing)
	case h.rest.Offset != other.rest.Offset:
		return h.rest.Offset < other.rest.Offset
	}
	return len(h.cells) > len(other.cells)
}

// declaredHeader makes a header from the declared fields, for a file that has no header row. If
// several separators are possible, exactly one must split the first row into as many cells as there
// are fields. With fewer than two fields, there is no separator to detect, so the comma is assumed.
func (b *builder) declaredHeader() (header, error) {
	list := b.scanners()
	if len(list) > 1 && len(b.Fields) > 1 {
		list = slices.DeleteFunc(list, func(s csvtext.Scanner) bool {
			cells, err := nextRow(&s, nil)
			return err != nil || len(cells) != len(b.Fields)
		})
		if len(list) != 1 {
			return header{}, b.errorAt(0,
				"no single separator gives the first row the %d columns of fields; set csv.separator", len(b.Fields))
		}
	}
	return header{rest: list[0], names: b.wanted()}, nil
}
