// Package textfile reads text files in the encodings and with the line ends that editors and
// shells write.
package textfile

import (
	"bytes"
	"cmp"
	"errors"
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

// ToUTF8 removes a byte order mark, and converts the text if that is the mark of UTF-16, in which a
// damaged character becomes U+FFFD. All other bytes stay as they are, even if they are not valid UTF-8.
func ToUTF8(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	return text, cmp.Or(err, checkStart(text))
}

// checkStart refuses the encodings that would otherwise pass as UTF-8 with a zero between its characters.
func checkStart(text []byte) error {
	if bytes.IndexByte(text[:min(len(text), 2)], 0) < 0 {
		return nil
	}
	return errors.New("the file starts with a zero byte, as UTF-32 and UTF-16 without a byte order mark do; " +
		"save it as UTF-8")
}

// LineAt returns the number of the line that contains the byte at offset, counting from 1.
func LineAt(text []byte, offset int) int { return 1 + bytes.Count(text[:offset], []byte("\n")) }
