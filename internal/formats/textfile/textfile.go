// Package textfile reads text files in the encodings and with the line ends that editors and
// shells write.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Read returns at most limit+1 bytes of a file, so that the caller can tell that it is too large.
// name may be the result of Default.
func Read(name string, limit int64) ([]byte, error) {
	if isVariable(name) {
		return io.ReadAll(io.LimitReader(strings.NewReader(os.Getenv(name)), limit+1))
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, limit+1))
}

// Decode returns the result of ToUTF8 with LF line ends. A lone CR is a line end only in a file
// without any LF.
func Decode(data []byte) ([]byte, error) {
	text, err := ToUTF8(data)
	if err != nil {
		return nil, err
	}
	text = bytes.TrimLeft(text, "\ufeff") // a file that was converted twice has a second mark
	switch {
	case !bytes.Contains(text, []byte("\r")):
		return text, nil
	case !bytes.Contains(text, []byte("\n")):
		return bytes.ReplaceAll(text, []byte("\r"), []byte("\n")), nil
	}
	return bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), nil
}

// ToUTF8 removes a byte order mark, and converts the text if that is the mark of UTF-16. All other
// bytes stay as they are, even if they are not valid UTF-8. Its errors do not quote the text.
func ToUTF8(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(newDecoder(), data)
	if errors.Is(err, errDamaged) {
		err = fmt.Errorf("line %d: %w", LineAt(text, len(text)), err)
	}
	return text, err
}

var (
	errDamaged = errors.New("the file starts as UTF-16, but has a damaged character; correct it, and save it as UTF-8")
	errZero    = errors.New("the file starts with a zero byte, as UTF-32 and UTF-16 without a byte order mark do; " +
		"save it as UTF-8")
)

// decoder stops where package unicode would pass on wrong text.
type decoder struct {
	transform.Transformer
	// written counts the bytes of text so far.
	written int
}

func newDecoder() *decoder { return &decoder{Transformer: unicode.BOMOverride(transform.Nop)} }

// Transform implements transform.Transformer.
func (d *decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = d.Transformer.Transform(dst, src, atEOF)
	text := dst[:nDst]
	if d.written < 2 && bytes.IndexByte(text[:min(nDst, 2-d.written)], 0) >= 0 {
		return 0, nSrc, errZero
	}
	d.written += nDst
	// U+FFFD stands for a damaged character, unless it was only copied from UTF-8.
	if i := bytes.Index(text, []byte("\ufffd")); i >= 0 && !bytes.HasSuffix(src[:nSrc], text) {
		return i, nSrc, errDamaged
	}
	return nDst, nSrc, err
}

// LineAt returns the number of the line that contains the byte at offset, counting from 1.
func LineAt(text []byte, offset int) int { return 1 + bytes.Count(text[:offset], []byte("\n")) }
