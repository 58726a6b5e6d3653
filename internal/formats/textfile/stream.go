package textfile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
)

// NewReader returns the text of r without a byte order mark and with LF line ends, and converts
// UTF-16 to UTF-8. Unlike in Decode, every lone CR is a line end. It waits for the first four
// bytes.
func NewReader(r io.Reader) (io.Reader, error) {
	in := bufio.NewReaderSize(r, 64<<10)
	head, err := in.Peek(4)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if isUTF32(head) {
		return nil, errUTF32
	}
	if order := utf16Order(head); order != nil {
		in = bufio.NewReader(&utf16Reader{in: in, order: order})
	}
	// Skip all leading byte order marks. An error of Peek is left for the caller's Read to meet.
	for {
		if mark, _ := in.Peek(len(byteOrderMark)); string(mark) != byteOrderMark {
			return &lineEnds{in: in}, nil
		}
		_, _ = in.Discard(len(byteOrderMark)) // the bytes are buffered
	}
}

// lineEnds replaces CRLF and CR by LF.
type lineEnds struct {
	in io.Reader
	// afterCR is true if the last byte was a CR. The LF of a CRLF may come in the next Read.
	afterCR bool
}

// Read implements io.Reader. It converts in place: a CR becomes an LF, and an LF after it is
// dropped.
func (l *lineEnds) Read(p []byte) (int, error) {
	n, err := l.in.Read(p)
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

// utf16Reader converts to UTF-8, one character at a time.
type utf16Reader struct {
	in    *bufio.Reader
	order binary.ByteOrder
	// rest holds the UTF-8 bytes of the current character that Read has not returned yet.
	rest []byte
}

// Read implements io.Reader. A character is one unit of two bytes, or a surrogate pair of four.
func (u *utf16Reader) Read(p []byte) (int, error) {
	if len(u.rest) == 0 {
		units, err := u.in.Peek(2)
		if err == nil && utf16.IsSurrogate(rune(u.order.Uint16(units))) {
			units, err = u.in.Peek(4)
		}
		if len(units) == 0 {
			return 0, err
		}
		if u.rest, err = fromUTF16(units, u.order); err != nil {
			return 0, errors.New("the file starts as UTF-16, but is not valid UTF-16; save it as UTF-8")
		}
		_, _ = u.in.Discard(len(units)) // the bytes are buffered
	}
	n := copy(p, u.rest)
	u.rest = u.rest[n:]
	return n, nil
}
