package sqleval

import (
	"errors"
	"strings"
	"unicode"

	"golang.org/x/text/encoding"
	utf "golang.org/x/text/encoding/unicode"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// charset is a character set of ENCODE and DECODE. If encoding is nil, the set has the code points
// from 0 to the field last, and each of them is one byte.
type charset struct {
	encoding encoding.Encoding
	last     rune
}

// charsets has the names in upper case and without hyphens.
var charsets = map[string]charset{
	"UTF8":    {encoding: utf.UTF8},
	"UTF16":   {encoding: utf.UTF16(utf.BigEndian, utf.UseBOM)},
	"UTF16BE": {encoding: utf.UTF16(utf.BigEndian, utf.IgnoreBOM)},
	"UTF16LE": {encoding: utf.UTF16(utf.LittleEndian, utf.IgnoreBOM)},

	"USASCII": {last: unicode.MaxASCII}, "ASCII": {last: unicode.MaxASCII},
	"ISO88591": {last: unicode.MaxLatin1}, "LATIN1": {last: unicode.MaxLatin1},
}

var errCharset = errors.New("the character set is not known, " +
	"expected UTF-8, US-ASCII, ISO-8859-1, UTF-16, UTF-16BE or UTF-16LE")

func charsetOf(name row.Value) (c charset, known bool) {
	c, known = charsets[strings.ToUpper(strings.ReplaceAll(string(name.Text()), "-", ""))]
	return c, known
}

// withCharset builds a function whose second argument names a character set. An unknown name is a
// compile error if it is a literal, and otherwise a record error.
func withCharset(f func(charset, []byte) (row.Value, error)) builder {
	return func(e *expr.Expr, args []Eval) (Eval, error) {
		name := operandsOf(e, args)[1].constant
		if _, known := charsetOf(name); !known && !name.IsNull() {
			return nil, errCharset
		}

		return call(args, true, func(v []row.Value) (row.Value, error) {
			c, known := charsetOf(v[1])
			if !known {
				return null, errCharset
			}
			return f(c, v[0].Text())
		}), nil
	}
}

// encode converts a string to BYTES. A character that a set of single bytes lacks becomes "?".
func (c charset) encode(text []byte) (row.Value, error) {
	if c.encoding != nil && len(text) > 0 { // the empty string gets no byte order mark
		data, err := c.encoding.NewEncoder().Bytes(text)
		if err != nil {
			return null, err
		}
		return ofBytes(data)
	}

	var data []byte
	for _, r := range string(text) {
		if r > c.last {
			r = '?'
		}
		data = append(data, byte(r))
	}
	return ofBytes(data)
}

// decode converts bytes to a string. A byte that a set of single bytes lacks becomes U+FFFD.
func (c charset) decode(data []byte) (row.Value, error) {
	if c.encoding != nil {
		text, err := c.encoding.NewDecoder().Bytes(data)
		if err != nil {
			return null, err
		}
		return limited(text)
	}

	var text []byte
	for _, b := range data {
		r := rune(b)
		if r > c.last {
			r = unicode.ReplacementChar
		}
		text = append(text, string(r)...)
	}
	return limited(text)
}
