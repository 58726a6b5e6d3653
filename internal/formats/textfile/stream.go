package textfile

import (
	"bufio"
	"bytes"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns the text of r as ToUTF8 gives it, with LF line ends. Unlike in Decode, every lone
// CR is a line end. The first Read waits for three bytes.
func NewReader(r io.Reader) io.Reader {
	return &lineEnds{in: transform.NewReader(bufio.NewReaderSize(r, 64<<10), unicode.BOMOverride(transform.Nop))}
}

// lineEnds replaces CRLF and CR by LF.
type lineEnds struct {
	in io.Reader
	// afterCR is true if the last byte was a CR. The LF of a CRLF may come in the next Read.
	afterCR bool
	// begun is true after the first byte.
	begun bool
}

// Read implements io.Reader. It converts in place: a CR becomes an LF, and an LF after it is
// dropped.
func (l *lineEnds) Read(p []byte) (int, error) {
	n, err := l.in.Read(p)
	if !l.begun && checkStart(p[:n]) != nil {
		return 0, checkStart(p[:n])
	}
	l.begun = l.begun || n > 0
	if !l.afterCR && bytes.IndexByte(p[:n], '\r') < 0 {
		return n, err
	}
	kept := p[:0]
	for _, c := range p[:n] {
		if c == '\r' {
			kept = append(kept, '\n')
		} else if c != '\n' || !l.afterCR {
			kept = append(kept, c)
		}
		l.afterCR = c == '\r'
	}
	return len(kept), err
}
