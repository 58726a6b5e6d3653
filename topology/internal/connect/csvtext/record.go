// Package csvtext converts between the cells of CSV and the JSON objects that a job works with. It
// serves the records of topics and the files of package filetable.
package csvtext

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/csvscan"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// Decoder turns the values of a topic into JSON objects. One goroutine uses it. It may be copied
// for another goroutine before the first Decode. Later copies would share its buffers.
type Decoder struct {
	// AcceptsShortRows lets a row lack its last columns. The object then lacks them too.
	AcceptsShortRows bool

	values  Converter
	columns []row.Column
	// cells and object hold the last row as it was scanned, and as JSON.
	cells  []csvscan.Cell
	object []byte
}

// NewDecoder returns a decoder of rows with the given columns.
func NewDecoder(d Dialect, columns []row.Column) *Decoder {
	return &Decoder{values: Converter{Dialect: d}, columns: columns}
}

// String describes the dialect and the columns. The instances of a cluster compare the text to
// check that they run the same plan.
func (d *Decoder) String() string {
	var columns []string
	for _, c := range d.columns {
		columns = append(columns, c.Name+" "+c.Type.String())
	}
	return d.values.String() + " (" + strings.Join(columns, ", ") + ")"
}

var errSeveralRows = errors.New("the value has a line break outside quotes, expected one CSV row in each record")

// Decode returns the object of a row, which is valid until the next call. It returns nil for a
// header that is to be skipped.
func (d *Decoder) Decode(value []byte) (object []byte, err error) {
	text := bytes.TrimRight(lazyjson.TrimBOM(value), "\r\n")
	s := csvscan.Scanner{Text: text, Separator: cmp.Or(d.values.Separator, ',')}
	isName := func(c csvscan.Cell, column row.Column) bool { return strings.EqualFold(string(c.Text), column.Name) }
	d.cells, err = s.Row(d.cells[:0])
	switch {
	case err != nil:
		return nil, fmt.Errorf("column %d: %w", len(d.cells), err)
	case s.More():
		return nil, errSeveralRows
	// The row is too long or too short. An empty value scans as one empty cell, and does not pass
	// as a short row.
	case len(d.cells) > len(d.columns), len(d.cells) < len(d.columns) && (!d.AcceptsShortRows || len(value) == 0):
		return nil, fmt.Errorf("the number of columns is %d, and fields has %d; csv.separator is %q",
			len(d.cells), len(d.columns), s.Separator)
	case d.values.Header == "true" && slices.EqualFunc(d.cells, d.columns, isName):
		return nil, nil
	}
	d.object = append(d.object[:0], '{')
	for i, column := range d.columns[:len(d.cells)] {
		if d.object, err = d.values.Append(AppendName(d.object, column.Name), d.cells[i], column.Type); err == nil {
			continue
		}
		// A cell does not fit its type. If the row lists the names of the columns, that is the
		// cause.
		if slices.EqualFunc(d.cells, d.columns, isName) {
			return nil, errors.New("the record is a header; set csv.header: true to skip it")
		}
		return nil, fmt.Errorf("column %d (%s): %w", i+1, column.Name, err)
	}
	d.object = append(d.object, '}')
	return d.object, nil
}

// Shortfall returns an error that names the first column that the last row lacked, or nil if it had
// them all. With AcceptsShortRows, Decode does not fail on such a row, so this is how a caller
// learns of it.
func (d *Decoder) Shortfall() error {
	if len(d.cells) >= len(d.columns) {
		return nil
	}
	return fmt.Errorf("the row ends before the column %s", d.columns[len(d.cells)].Name)
}

// Encoder turns JSON objects into rows. One goroutine uses it.
type Encoder struct {
	dialect Dialect
	// special lists the characters that need quotes, and splits those at which a spreadsheet may begin
	// a cell within a text.
	special, splits string
	// members has the JSON value of each column in the current object. line is the row so far, and
	// cell is the buffer into which a JSON string is unquoted, and guarded is that of guard.
	members             [][]byte
	line, cell, guarded []byte
}

// NewEncoder returns an encoder that writes one cell for each member name in d.Columns.
func NewEncoder(d Dialect) *Encoder {
	d.Separator = cmp.Or(d.Separator, ',')
	separator := string(rune(d.Separator))
	return &Encoder{
		dialect: d, special: "\"\r\n\ufeff" + separator, splits: strings.ReplaceAll(",;\t\r\n", separator, ""),
		members: make([][]byte, len(d.Columns)),
	}
}

// guard returns text with an apostrophe before each formula, if the rows are for a spreadsheet.
//
// A spreadsheet often takes its separator from the language of the user. If that differs from ours, our
// quotes are in the middle of its cells, and have no effect. It reads 1,"a;=B1;" as three cells, of which
// the second is a formula. So each part of the text that can begin a cell is guarded.
func (e *Encoder) guard(text []byte) []byte {
	if !e.dialect.Spreadsheet {
		return text
	}
	e.guarded = e.guarded[:0]
	for len(text) > 0 {
		part := text
		if i := bytes.IndexAny(text, e.splits); i >= 0 {
			part = text[:i+1]
		}
		if looksLikeFormula(part) {
			e.guarded = append(e.guarded, '\'')
		}
		e.guarded, text = append(e.guarded, part...), text[len(part):]
	}
	return e.guarded
}

// looksLikeFormula reports whether a spreadsheet may compute a cell with the given text. Some programs
// skip blanks and quotes first, and some take the signs of East Asian fonts too.
func looksLikeFormula(text []byte) bool {
	isSkipped := func(r rune) bool { return r == '"' || unicode.IsSpace(r) || unicode.In(r, unicode.Cc, unicode.Cf) }
	first, _ := utf8.DecodeRune(bytes.TrimLeftFunc(text, isSkipped))
	return strings.ContainsRune("=+-@＝＋－＠", first)
}

// Encode returns a row without a line break, which is valid until the next call. A list or an object
// in a column is written as JSON.
func (e *Encoder) Encode(object []byte) ([]byte, error) {
	if err := lazyjson.Fields(object, e.dialect.Columns, e.members); err != nil {
		return nil, err
	}
	if err := lazyjson.RequireObject(object); err != nil {
		return nil, err
	}
	e.line = e.line[:0]
	for i, member := range e.members {
		if i > 0 {
			e.line = append(e.line, e.dialect.Separator)
		}
		if err := e.add(member); err != nil {
			return nil, fmt.Errorf("column %d (%s): %w", i+1, e.dialect.Columns[i], err)
		}
	}
	return e.line, nil
}

// add appends the cell for a JSON value, which is nil if the object lacks the member. A text that
// equals the text of null gets quotes, so that a reader can tell the two apart.
func (e *Encoder) add(member []byte) (err error) {
	switch {
	case member == nil || string(member) == "null":
		e.line = append(e.line, e.dialect.Null...)
		return nil
	case member[0] == '"':
		e.cell, err = lazyjson.Unquote(e.cell[:0], member)
		member = e.guard(e.cell)
	case member[0] == '{', member[0] == '[':
		member = e.guard(member)
	// The value is a number or a boolean, so a point in it is a decimal mark.
	case e.dialect.Decimal == ',':
		member = bytes.Replace(member, []byte("."), []byte(","), 1)
	}
	if string(member) != e.dialect.Null && !bytes.ContainsAny(member, e.special) {
		e.line = append(e.line, member...)
		return err
	}
	e.line = append(append(append(e.line, '"'), bytes.ReplaceAll(member, []byte(`"`), []byte(`""`))...), '"')
	return err
}
