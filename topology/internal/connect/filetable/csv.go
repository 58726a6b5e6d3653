package filetable

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/decode"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

func filled(c csvtext.Cell) bool { return len(c.Text) > 0 }

// nextRow returns the next row that is not empty, or nil at the end. The result reuses the memory
// of the parameter cells.
func nextRow(s *csvtext.Scanner, cells []csvtext.Cell) (_ []csvtext.Cell, err error) {
	for s.More() {
		cells, err = s.Row(cells[:0])
		if err != nil || slices.ContainsFunc(cells, filled) {
			return cells, err
		}
	}
	return nil, nil
}

// csvReader reads the rows below a header.
type csvReader struct {
	*builder
	header
	// types has the type of each column up to the last one with a name.
	types []*scalar.Type
	// values converts cells to JSON. Unless the options name a decimal mark, it detects that mark from
	// the numbers (Detect). value holds its result for the current cell.
	values csvtext.Converter
	value  []byte
}

// readCSV finds the header, and adds each row below it to the table.
func (b *builder) readCSV() (err error) {
	r := csvReader{builder: b, values: csvtext.Converter{Dialect: *b.CSV, Detect: true}}
	if r.header, err = b.findHeader(); err != nil {
		return err
	}
	r.values.Separator = r.rest.Separator
	for _, name := range r.names {
		r.types = append(r.types, b.TypeOf(name))
	}
	// Columns without a name at the end, as after a trailing separator, are not part of a row.
	for r.names[len(r.types)-1] == "" {
		r.types = r.types[:len(r.types)-1]
	}
	b.table.OpenEnded = !bytes.HasSuffix(b.text, []byte("\n"))
	for cells := []csvtext.Cell(nil); ; {
		if cells, err = nextRow(&r.rest, cells); err != nil {
			return b.errorAt(cells[len(cells)-1].Offset, "column %d: %w", len(cells), err)
		}
		if cells == nil {
			return nil
		}
		if err := r.addRow(cells); err != nil {
			return err
		}
	}
}

// addRow adds a row of cells to the table as a JSON object. It leaves out the columns without a
// name. Further cells behind the last named column must be empty.
func (r *csvReader) addRow(cells []csvtext.Cell) (err error) {
	switch {
	case len(cells) < len(r.types):
		return r.errorAt(cells[len(cells)-1].Offset, "the row ends after column %d of %d; complete it, or remove it",
			len(cells), len(r.types))
	case slices.ContainsFunc(cells[len(r.types):], filled):
		return r.errorAt(cells[len(r.types)].Offset,
			"the row has %d columns, expected %d; put quotes around a value that contains %q",
			len(cells), len(r.types), r.rest.Separator)
	// Concatenated files repeat the header (r.cells), so skip a row that equals it. With a single
	// column, such a row may be a real value that happens to equal the column's name.
	case len(cells) > 1 &&
		slices.EqualFunc(cells, r.cells, func(a, b csvtext.Cell) bool { return bytes.Equal(a.Text, b.Text) }):
		return nil
	}
	r.object = append(r.object[:0], '{')
	for i, t := range r.types {
		if r.names[i] == "" {
			continue
		}
		if err = r.convert(cells[i], t); err == nil {
			r.object, err = decode.AppendDeclared(csvtext.AppendName(r.object, r.names[i]), r.value, t)
		}
		if err != nil {
			return r.errorAt(cells[i].Offset, "column %d (%s): %w", i+1, r.names[i], err)
		}
	}
	return r.add(cells[0].Offset)
}

// convert sets r.value to the JSON value that a cell has as type t. An empty cell is null. Quotes
// do not turn it into an empty string, because some programs quote every cell of a file.
func (r *csvReader) convert(c csvtext.Cell, t *scalar.Type) (err error) {
	c.Quoted = false
	if !filled(c) {
		c.Text = []byte(r.CSV.Null)
	}
	// Exports write ="007" to keep a spreadsheet from dropping the zeros.
	if inner, ok := bytes.CutPrefix(c.Text, []byte(`="`)); ok && len(inner) > 0 &&
		bytes.IndexByte(inner, '"') == len(inner)-1 {
		c.Text = inner[:len(inner)-1]
	}
	r.value, err = r.values.Append(r.value[:0], c, scalar.Storage(t))
	return err
}
