package rowfile

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
)

// jsonRows splits JSON Lines, pretty-printed objects and arrays of objects.
type jsonRows struct {
	in   *bufio.Reader
	line int
	// inArray is true between the brackets of an array of rows. loose is true after a row outside
	// an array. A later [ then opens no array of rows: its line is returned as a damaged row, which
	// is one whose text is not a JSON object.
	inArray, loose bool
	// text is the row that scan has read last.
	text []byte
}

// skip consumes the bytes of set, and returns the next byte without consuming it.
func (j *jsonRows) skip(set string) (byte, error) {
	for {
		c, err := j.in.ReadByte()
		switch {
		case err != nil:
			return 0, err
		case !isOneOf(c, set):
			return c, j.in.UnreadByte()
		case c == '\n':
			j.line++
		}
	}
}

// next returns the next row. It steps over the brackets of an array of rows, commas and Markdown
// code fences. A + or - may precede an object, and - marks a deletion. Outside an array, a line
// that is no object is returned as it is, as a damaged row.
func (j *jsonRows) next() (Row, error) {
	for {
		c, err := j.skip(" \t\n,")
		r := Row{Line: j.line}
		switch {
		case j.inArray && errors.Is(err, io.EOF):
			return r, errors.New("the JSON array is not closed, expected ]")
		case err != nil:
			return r, err
		case j.inArray && c == ']', !j.inArray && !j.loose && c == '[':
			j.inArray = !j.inArray
			_, _ = j.in.Discard(1) // skip has buffered the byte
			continue
		case j.inArray && c != '{':
			return r, errors.New("an element of the JSON array is not an object, expected one object for each row")
		}
		if n := j.signLength(); n > 0 {
			r.Deletes = c == '-'
			_, _ = j.in.Discard(n) // signLength has buffered the bytes
			c = '{'
		}
		if err := j.scan(c == '{'); err != nil && !errors.Is(err, io.EOF) {
			return r, err
		}
		if !bytes.HasPrefix(j.text, []byte("```")) { // a Markdown code fence
			j.loose, r.Value = !j.inArray, j.value()
			return r, nil
		}
	}
}

// signLength returns the length of the + or - that comes next, with its spaces, if an object
// follows. Otherwise it returns 0. It never looks past the end of the line, because on a pipe that
// would block until the next line arrives.
func (j *jsonRows) signLength() int {
	for n := 0; ; n++ {
		switch next, err := j.in.Peek(n + 1); {
		case err != nil, !isOneOf(next[0], "+-"): // err is left for the next read to report
			return 0
		case next[n] == '{':
			return n
		case n > 0 && !isOneOf(next[n], " \t"):
			return 0
		}
	}
}

// value returns a copy of j.text on one line.
func (j *jsonRows) value() []byte {
	var compact bytes.Buffer
	if bytes.IndexByte(j.text, '\n') >= 0 && json.Compact(&compact, j.text) == nil {
		return compact.Bytes()
	}
	return bytes.Clone(j.text)
}

// scan reads a row into j.text: up to the matching brace if object is true, and otherwise the rest
// of the line. A truncated object ends at a line break within a string, or before a line that
// starts another row, so that it does not swallow the rows below it.
func (j *jsonRows) scan(object bool) error {
	var n nesting
	for j.text = j.text[:0]; len(j.text) < maxRow; {
		c, err := j.in.ReadByte()
		if err != nil {
			return err
		}
		if c == '\n' {
			j.line++
			if !object || n.inString || j.signLength() > 0 || j.startsRow() {
				return nil
			}
		}
		j.text = append(j.text, c)
		if object && n.closedBy(c) {
			return nil
		}
	}
	return errTooLong
}

// startsRow reports whether the next line starts a row, which a truncated row must not swallow.
// Outside an array, that is a line that begins with a brace. The exception is a brace alone on its
// line within a pretty-printed object, which also began with a lone brace: it opens a nested
// object.
func (j *jsonRows) startsRow() bool {
	next, _ := j.in.Peek(2) // an error is left for the next read to report
	return !j.inArray && len(next) == 2 && next[0] == '{' && (next[1] != '\n' || !bytes.HasPrefix(j.text, []byte("{\n")))
}

// nesting follows the braces of an object.
type nesting struct {
	depth             int
	inString, escaped bool
}

// closedBy takes the next byte, and reports whether it ends the object.
func (n *nesting) closedBy(c byte) bool {
	switch {
	case n.escaped:
		n.escaped = false
	case c == '"':
		n.inString = !n.inString
	case n.inString:
		n.escaped = c == '\\'
	case c == '{':
		n.depth++
	case c == '}':
		n.depth--
	}
	return n.depth == 0
}
