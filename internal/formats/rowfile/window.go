package rowfile

import (
	"bytes"
	"errors"
	"io"
	"slices"
)

// maxRow limits a row of a stream, in bytes, so that an open quote cannot pull a whole file into
// memory.
const maxRow = 16 << 20

var errTooLong = errors.New("the row is larger than 16MiB; look for a quote or a bracket that is not closed")

// window holds the part of a text that begins with the current row. It reads a stream only as far as
// its user asks, because a pipe may pause after any row. It never overwrites a byte.
type window struct {
	// Line and Offset tell where the current row begins, or where the last error is.
	Line, Offset int

	text []byte
	// length is that of the current row.
	length int
	// in gives further text, until it fails with err.
	in  io.Reader
	err error
}

// wholeText returns a window on a text that is in memory. Its rows have no limit.
func wholeText(text []byte) window { return window{Line: 1, text: text, err: io.EOF} }

// has reports whether w.text has the byte i. If not, failure has the reason.
func (w *window) has(i int) bool { return i < len(w.text) || w.readTo(i) }

func (w *window) readTo(i int) bool {
	for i >= len(w.text) && i < maxRow && w.err == nil {
		if len(w.text) == cap(w.text) {
			w.text = slices.Grow(w.text, 64<<10)
		}
		var n int
		n, w.err = w.in.Read(w.text[len(w.text):cap(w.text)])
		w.text = w.text[:len(w.text)+n]
	}
	return i < len(w.text)
}

// failure returns why the text does not go on, or nil at the end of the file.
func (w *window) failure() error {
	switch {
	case w.err == nil:
		return errTooLong
	case errors.Is(w.err, io.EOF):
		return nil
	}
	return w.err
}

// lineEnd returns the index behind the line that has the byte i.
func (w *window) lineEnd(i int) int {
	for ; w.has(i); i = len(w.text) {
		if n := bytes.IndexByte(w.text[i:], '\n'); n >= 0 {
			return i + n + 1
		}
	}
	return i
}

// advance drops n bytes.
func (w *window) advance(n int) {
	w.Line += bytes.Count(w.text[:n], []byte("\n"))
	w.Offset, w.text, w.length = w.Offset+n, w.text[n:], 0
}

// failAt moves to the byte i, as the place of err, and returns err.
func (w *window) failAt(i int, err error) error {
	w.advance(i)
	return err
}

// skip drops the bytes of set, and the byte order marks that concatenated files have. It reports
// whether text is left.
func (w *window) skip(set string) bool {
	for w.has(0) {
		switch {
		case isOneOf(w.text[0], set):
			w.advance(1)
		case w.text[0] == mark[0] && w.has(len(mark)-1) && bytes.HasPrefix(w.text, []byte(mark)):
			w.advance(len(mark))
		default:
			return true
		}
	}
	return false
}

// mark is the byte order mark.
const mark = "\ufeff"
