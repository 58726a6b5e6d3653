package rowfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// JSON splits JSON Lines, pretty-printed objects and arrays into rows. It does not validate them, so
// the text of a damaged row is left to the caller.
type JSON struct {
	window
	// AnyValues is true if a row may be any JSON value, and not only an object. Outside an array, a
	// row then has whole lines, and commas and signs belong to it.
	AnyValues bool
	// KeepsArrays is true if a [ begins a row, and not an array of rows.
	KeepsArrays bool
	// Deletes is true if the current row has a minus sign, as in -{"id":1}.
	Deletes bool

	inArray bool
	// objects skips over the usual rows, and remembers their members from one to the next.
	objects lazyjson.Finder
}

// NewJSON returns a splitter of a text with LF line ends.
func NewJSON(text []byte) *JSON { return &JSON{window: wholeText(text)} }

// Next returns a view of the next row, or io.EOF. A + or - may precede an object. Outside an array, a
// line that is no object is a row too.
func (j *JSON) Next() ([]byte, error) {
	j.advance(j.length)
	if err := j.seekRow(); err != nil {
		return nil, err
	}
	sign := j.signLength(0)
	j.Deletes = sign > 0 && j.text[0] == '-'
	j.advance(sign)

	var err error
	if j.length, err = j.rowLength(); err != nil {
		return nil, err
	}
	row := j.text[:j.length:j.length]
	if bytes.HasPrefix(row, []byte("```")) {
		return nil, errors.New("the line is a Markdown code fence; remove it")
	}
	return row, nil
}

// seekRow steps over white space, commas and the brackets of an array of rows.
func (j *JSON) seekRow() error {
	for j.skip(" \t\r\n") {
		switch c := j.text[0]; {
		case j.inArray && c == ']', !j.inArray && !j.KeepsArrays && c == '[':
			j.inArray = !j.inArray
		case c == ',' && (j.inArray || !j.AnyValues):
		case j.inArray && c != '{' && !j.AnyValues:
			return errors.New("an element of the JSON array is not an object, expected one object for each row")
		default:
			return nil
		}
		j.advance(1)
	}
	if j.inArray {
		return cmp.Or(j.failure(), errors.New("the JSON array is not closed, expected ]"))
	}
	return cmp.Or(j.failure(), io.EOF)
}

// signLength returns the length of a + or - at the index start, with its spaces, if an object follows.
// Otherwise it returns 0.
func (j *JSON) signLength(start int) int {
	if j.AnyValues || !j.has(start) || !isOneOf(j.text[start], "+-") {
		return 0
	}
	i := start + 1
	for j.has(i) && isOneOf(j.text[i], " \t") {
		i++
	}
	if j.has(i) && j.text[i] == '{' {
		return i - start
	}
	return 0
}

// rowLength returns the length of the row with which the window begins.
func (j *JSON) rowLength() (end int, err error) {
	if first := j.text[0]; j.inArray || first == '{' || first == '[' && j.AnyValues {
		end, err = j.valueLength()
		if err != nil || j.inArray || !j.AnyValues {
			return end, err
		}
	}
	end = j.lineEnd(end)
	if j.text[end-1] == '\n' {
		return end - 1, nil
	}
	return end, j.failure()
}

// maxDoubtfulDepth limits how many truncated rows in sequence valueLength takes for nested values,
// which keeps its time linear.
const maxDoubtfulDepth = 64

// valueLength returns the length of the first value. A truncated value must not swallow the rows below
// it, so it ends at a line break within a string, or before a line that looks like another row. After
// a colon, a comma or a [, such a line may also be a nested value. It is one if the whole is valid.
func (j *JSON) valueLength() (int, error) {
	// The usual row is a valid object on one line, and has been read already.
	if j.text[0] == '{' {
		if end := j.objects.Skip(j.text, 0); end > 0 && bytes.IndexByte(j.text[:end], '\n') < 0 {
			return end, nil
		}
	}
	return j.bracketedLength()
}

// bracketedLength is valueLength for any text. It follows the brackets, byte by byte.
func (j *JSON) bracketedLength() (int, error) {
	n, doubt, i := nesting{open: j.text[0]}, 0, 0
	for ; j.has(i); i++ {
		c := j.text[i]
		if n.depth == 0 && !n.inString && isOneOf(c, ",] \t\r\n") { // behind a number, a word or a string
			return i, nil
		}
		if c == '\n' && (n.inString || j.startsRow(i+1)) {
			doubt = cmp.Or(doubt, i)
			if n.inString || !isOneOf(n.last, ":,[") || n.depth > maxDoubtfulDepth {
				return doubt, nil
			}
		}
		if !n.closedBy(c) {
			continue
		}
		if doubt == 0 || json.Valid(j.text[:i+1]) {
			return i + 1, nil
		}
		break
	}
	if doubt > 0 {
		return doubt, nil
	}
	return len(bytes.TrimRight(j.text[:i], "\n")), j.failure()
}

// startsRow reports whether the line at i looks like a row: it begins with a sign, or, outside an
// array, with a bracket. The exception is a lone bracket within a row that also began with one, as
// pretty-printing without indentation writes it.
func (j *JSON) startsRow(i int) bool {
	if j.signLength(i) > 0 {
		return true
	}
	if j.inArray || !j.has(i+1) || j.text[i] != '{' && j.text[i] != j.text[0] {
		return false
	}
	return j.text[i+1] != '\n' || j.text[1] != '\n'
}

// nesting follows the brackets of a value.
type nesting struct {
	// open is the first byte of the value, and last is the latest one that is no white space.
	open, last        byte
	depth             int
	inString, escaped bool
}

// closedBy takes the next byte, and reports whether it is the bracket that ends the value.
func (n *nesting) closedBy(c byte) bool {
	if c > ' ' {
		n.last = c
	}
	switch {
	case n.escaped:
		n.escaped = false
	case c == '"':
		n.inString = !n.inString
	case n.inString:
		n.escaped = c == '\\'
	case c == n.open && (c == '{' || c == '['):
		n.depth++
	case c == '}' && n.open == '{', c == ']' && n.open == '[':
		n.depth--
		return n.depth == 0
	}
	return false
}

// OneLine returns a valid row that spans lines as a copy without white space, and any other row itself.
func OneLine(row []byte) []byte {
	var compact bytes.Buffer
	if bytes.IndexByte(row, '\n') >= 0 && json.Compact(&compact, row) == nil {
		return compact.Bytes()
	}
	return row
}
