// Package rowfile splits JSON and CSV files into rows. The types JSON and CSV do that for every command
// and for the tables of jobs. A Reader applies them to a stream: it holds one row in memory, and returns
// each row as a JSON object as soon as its last byte has arrived.
package rowfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/internal/formats/textfile"
)

// Row is a row of a file.
type Row struct {
	// File is set by a caller that reads several files.
	File string
	// Line is the line on which the row starts.
	Line int
	// Value is the row as a JSON object. For a damaged row of a JSON file it is the invalid text,
	// so that the error policy of the table that reads the file can decide.
	Value []byte
	// Damage tells what is wrong with a row of a lenient Layout. Value then has that message, with
	// the file and the line, in place of JSON.
	Damage error
	// Key is set by a caller that knows the key of the table.
	Key []byte
	// Untyped is true for CSV, whose members are all strings or null.
	Untyped bool
	// Deletes is true if the file writes a minus sign before the JSON object, as in -{"id":1}, which
	// marks the deletion of that row.
	Deletes bool
}

// format reads rows. With an error, the row has the line of that error.
type format interface{ next() (Row, error) }

// Reader reads one file.
type Reader struct {
	// Live is true for input that may pause, such as a pipe. The reader then does not look ahead to
	// tell a title of a CSV file from its header, and skips a title only if columns are given.
	Live bool

	name    string
	in      io.Reader
	columns []Column
	format  format
	// layout is nil if the format is detected.
	layout *Layout
}

// NewReader returns a reader that chooses the format by the extension of name, or else by the first
// character. The header of a CSV file must have the given columns, in upper or lower case.
func NewReader(name string, in io.Reader, columns []Column) *Reader {
	return &Reader{name: name, in: in, columns: columns}
}

// Next returns the next row, or io.EOF.
func (r *Reader) Next() (next Row, err error) {
	if r.format == nil {
		next.Line, err = r.detect()
	}
	if err == nil {
		next, err = r.format.next()
	}
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("%s:%d: %w", r.name, max(next.Line, 1), err)
	}
	if next.Damage != nil {
		next.Value = fmt.Appendf(nil, "%s:%d: %v", r.name, next.Line, next.Damage)
	}
	return next, err
}

// Header returns the columns of a CSV file after the first call of Next, and nil for JSON.
func (r *Reader) Header() []string {
	if c, ok := r.format.(*csvRows); ok {
		return c.Names
	}
	return nil
}

// TitleLines returns the number of lines above the header of a CSV file that has a title, and otherwise 0.
func (r *Reader) TitleLines() int {
	if c, ok := r.format.(*csvRows); ok {
		return c.titleLines
	}
	return 0
}

// detect sets r.format. A given layout decides it. Otherwise the file is JSON if its extension or its
// first character suggests that, unless the extension is .csv or .tsv. line is that of an error.
func (r *Reader) detect() (line int, err error) {
	j := new(jsonRows)
	j.window, r.format = window{Line: 1, in: textfile.NewReader(r.in)}, j
	if r.layout != nil && r.layout.Columns != nil {
		j.skip("")
		r.format = &headerlessRows{CSV: CSV{window: j.window}, layout: r.layout}
		return 0, nil
	}
	// A layout that gets here has no columns, which declares JSON. An empty file is JSON too.
	if !j.skip("\n ") || r.layout != nil {
		return 0, nil
	}
	extension := strings.ToLower(filepath.Ext(r.name))
	// Besides a bracket, JSON may begin with a tab as indentation, or with a + or - before an object
	// (see Row.Deletes). A backtick gets the error about Markdown.
	isJSON := strings.Contains(extension, "json") || isOneOf(j.text[0], "{[`\t") || j.signLength(0) > 0
	if isJSON && extension != ".csv" && extension != ".tsv" {
		return 0, nil
	}

	c := new(csvRows)
	c.window, r.format = j.window, c
	err = c.start(r.columns, r.Live)
	return c.Line, err
}

func isOneOf(c byte, set string) bool { return strings.IndexByte(set, c) >= 0 }

// WithMember returns a copy of a JSON object with a further member at its end. member has both the
// name and the value, as in "a":1. A text that does not end with } is returned unchanged.
func WithMember(object []byte, member string) []byte {
	open, ok := bytes.CutSuffix(object, []byte("}"))
	if !ok {
		return object
	}

	comma := ","
	if string(bytes.TrimSpace(open)) == "{" {
		comma = ""
	}
	return fmt.Appendf(nil, `%s%s%s}`, open, comma, member)
}
