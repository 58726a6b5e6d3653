package display

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/mattn/go-runewidth"
	"golang.org/x/term"
)

// The control sequences of a terminal. The alternate screen keeps each redraw out of the scrollback.
const (
	enterScreen = "\x1b[?1049h"
	leaveScreen = "\x1b[?1049l"
	home        = "\x1b[H"
	clearRight  = "\x1b[K"
	clearBelow  = "\x1b[J"
)

// The limits of the last rows of a stream that a Live keeps.
const recentRows, recentBytes = 1000, 16 << 20

// Size returns the current size of a terminal, in cells.
type Size func() (width, height int)

// SizeOf returns nil unless w is a terminal that can move its cursor.
func SizeOf(w io.Writer) Size {
	f, ok := w.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) || os.Getenv("TERM") == "dumb" {
		return nil
	}
	return func() (int, int) {
		width, height, _ := term.GetSize(int(f.Fd())) // zero after an error
		return cmp.Or(width, 80), cmp.Or(height, 24)
	}
}

// Live is a table that updates in place. It shows the first rows of an updating result, by key, or
// the last rows of a stream.
type Live struct {
	// Variants is the same as Printer.Variants.
	Variants []bool

	out     io.Writer
	size    Size
	columns []string
	// byKey has the rows of an updating result, and is nil for a stream. The field first caches the
	// lowest keys, which are the visible ones. It is nil after a key was added or deleted.
	byKey map[string][]byte
	first []string
	// recent has the last rows of a stream, with recentSize bytes. total counts all rows.
	recent            [][]byte
	recentSize, total int
	// frame is what the screen shows, or empty.
	frame string
}

// NewLive returns an empty table. It prints nothing yet.
func NewLive(out io.Writer, size Size, columns []string, updating bool) *Live {
	l := &Live{out: out, size: size, columns: columns}
	if updating {
		l.byKey = map[string][]byte{}
	}
	return l
}

// Put adds or replaces a row, or deletes it if object is nil. It copies its arguments.
func (l *Live) Put(key, object []byte) {
	switch {
	case object == nil:
		delete(l.byKey, string(key))
	case l.byKey != nil:
		l.byKey[string(key)] = bytes.Clone(object)
	default:
		for len(l.recent) == recentRows || l.recentSize > recentBytes {
			l.recentSize, l.recent[0] = l.recentSize-len(l.recent[0]), nil
			l.recent = l.recent[1:]
		}
		l.recent, l.recentSize, l.total = append(l.recent, bytes.Clone(object)), l.recentSize+len(object), l.total+1
	}
	// A key was added or deleted, so the cached first keys are out of date.
	if l.byKey != nil && l.total != len(l.byKey) {
		l.total, l.first = len(l.byKey), nil
	}
}

// visible returns at most n rows, and a text that counts them.
func (l *Live) visible(n int) (objects [][]byte, count string) {
	objects, which := l.recent[max(len(l.recent)-n, 0):], "last"
	if l.byKey != nil {
		which = "first"
		if len(l.first) != min(n, l.total) {
			l.first = lowest(l.byKey, n)
		}
		for _, key := range l.first {
			objects = append(objects, l.byKey[key])
		}
	}
	count = "rows: " + humanize.Comma(int64(l.total))
	if len(objects) < l.total {
		count += fmt.Sprintf(" (the %s %d shown)", which, len(objects))
	}
	return objects, count
}

// lowest returns the n lowest keys in order. n is positive unless byKey is empty.
func lowest(byKey map[string][]byte, n int) (keys []string) {
	if n >= len(byKey) {
		return slices.SortedFunc(maps.Keys(byKey), compareKeys)
	}
	for key := range byKey {
		if len(keys) < n || compareKeys(key, keys[n-1]) < 0 {
			i, _ := slices.BinarySearchFunc(keys, key, compareKeys)
			keys = slices.Insert(keys[:min(len(keys), n-1)], i, key)
		}
	}
	return keys
}

// compareKeys orders by text, but a shorter run of digits first, so that rank 2 precedes rank 10.
func compareKeys(a, b string) int {
	digits := func(s string) int { return len(s) - len(strings.TrimLeft(s, "0123456789")) }
	for a != "" && b != "" {
		m, n := digits(a), digits(b)
		if m == 0 || n == 0 {
			m, n = 1, 1
		}
		if order := cmp.Or(m-n, strings.Compare(a[:m], b[:n])); order != 0 {
			return order
		}
		a, b = a[m:], b[n:]
	}
	return len(a) - len(b)
}

// Draw shows the rows that fit on the screen, and below them the notes.
func (l *Live) Draw(notes []string) error {
	width, height := l.size()
	width-- // a character in the last column makes some terminals wrap
	// The 3 lines are the header, the empty line below the rows, and the count.
	objects, count := l.visible(max(height-len(notes)-3, 1))
	table := [][]string{headerOf(l.columns)}
	for _, object := range objects {
		table = append(table, cells(object, l.Variants))
	}
	lines := slices.Concat(fit(table, width), []string{""}, notes, []string{count + "; Ctrl-C ends the query"})
	for i, line := range lines {
		lines[i] = runewidth.Truncate(Text(line), width, "…")
	}
	frame := home + strings.Join(lines[:min(len(lines), height)], clearRight+"\n") + clearBelow
	text := frame
	switch l.frame {
	case frame:
		return nil
	case "":
		text = enterScreen + frame
	}
	l.frame = frame
	_, err := io.WriteString(l.out, text)
	return err
}

// fit aligns a table, and cuts its widest columns until it has at most the given width. It cuts no
// column to fewer than 8 cells, so the lines may still be too wide.
func fit(table [][]string, width int) (lines []string) {
	const narrowest = 8
	var l layout
	l.widen(table)
	excess := -gap - width
	for _, w := range l.widths {
		excess += w + gap
	}
	for limit := maxPadding; limit > narrowest; limit-- {
		for i, w := range l.widths {
			if w == limit && excess > 0 {
				l.widths[i], excess = w-1, excess-1
			}
		}
	}
	for _, line := range table {
		for i, text := range line {
			line[i] = runewidth.Truncate(text, l.widths[i], "…")
		}
		lines = append(lines, string(l.appendLine(nil, line)))
	}
	return lines
}

// Leave restores what the terminal showed before the first Draw.
func (l *Live) Leave() {
	if l.frame != "" {
		l.frame = ""
		fmt.Fprint(l.out, leaveScreen)
	}
}

// Print prints all rows that the table has kept, with their whole values.
func (l *Live) Print() error {
	p := NewPrinter(l.out, l.columns, false)
	p.Variants = l.Variants
	objects, count := l.visible(l.total)
	for _, object := range objects {
		p.Row("", object)
	}
	if err := p.Close(); err != nil {
		return err
	}
	_, err := fmt.Fprintln(l.out, count)
	return err
}
