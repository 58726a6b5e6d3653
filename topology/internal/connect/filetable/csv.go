package filetable

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"github.com/weirstream/weir/internal/formats/csvscan"
	"github.com/weirstream/weir/internal/formats/rowfile"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/decode"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// csvReader reads the rows below a header.
type csvReader struct {
	*builder
	rows *rowfile.CSV
	// types has the type of each column of rows.
	types []*scalar.Type
	// values converts cells to JSON. Unless the options name a decimal mark, it detects that mark from
	// the numbers (Detect). value holds its result for the current cell.
	values csvtext.Converter
	value  []byte
}

// readCSV finds the header, and adds each row below it to the table.
func (b *builder) readCSV() error {
	r := csvReader{builder: b, rows: rowfile.NewCSV(b.text), values: csvtext.Converter{Dialect: *b.CSV, Detect: true}}
	r.rows.Separator = b.CSV.Separator
	if err := r.readHeader(); err != nil {
		return err
	}
	r.values.Separator = r.rows.Separator
	for _, name := range r.rows.Names {
		r.types = append(r.types, b.TypeOf(name))
	}
	b.table.OpenEnded = !bytes.HasSuffix(b.text, []byte("\n"))
	for {
		cells, err := r.rows.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return b.errorAt(r.rows.Offset, "%w", err)
		}
		if err := r.addRow(cells); err != nil {
			return err
		}
	}
}

// readHeader finds the columns, which must include the declared fields and the key.
func (r *csvReader) readHeader() error {
	var wanted []string
	for _, f := range r.Fields {
		wanted = append(wanted, f.Name)
	}
	for _, name := range r.Key {
		if !slices.Contains(wanted, name) {
			wanted = append(wanted, name)
		}
	}
	if r.CSV.Header == "false" {
		if r.rows.AssumeHeader(wanted) {
			return nil
		}
		return r.errorAt(0, "no single separator gives the first row the %d columns of fields; set csv.separator",
			len(wanted))
	}

	switch err := r.rows.ReadHeader(wanted, false); {
	case errors.Is(err, io.EOF):
		return r.errorAt(0, "the file has no header, expected a row with the columns %q", wanted)
	case errors.Is(err, rowfile.ErrNoHeader):
		return r.errorAt(r.rows.Offset, "%w, or set csv.separator or csv.header", err)
	case err != nil:
		return r.errorAt(r.rows.Offset, "%w", err)
	}
	return nil
}

// addRow adds a row of cells to the table as a JSON object. It leaves out the columns without a name.
func (r *csvReader) addRow(cells []csvscan.Cell) (err error) {
	r.object = append(r.object[:0], '{')
	for i, name := range r.rows.Names {
		if name == "" {
			continue
		}
		if err = r.convert(cells[i], r.types[i]); err == nil {
			r.object, err = decode.AppendDeclared(csvtext.AppendName(r.object, name), r.value, r.types[i])
		}
		if err != nil {
			return r.errorAt(r.rows.Offset+cells[i].Offset, "column %d (%s): %w", i+1, name, err)
		}
	}
	return r.add(r.rows.Offset + cells[0].Offset)
}

// convert sets r.value to the JSON value that a cell has as type t. An empty cell is null. Quotes
// do not turn it into an empty string, because some programs quote every cell of a file.
func (r *csvReader) convert(c csvscan.Cell, t *scalar.Type) (err error) {
	c.Quoted = false
	if len(c.Text) == 0 {
		c.Text = []byte(r.CSV.Null)
	}
	c.Text = rowfile.WithoutFormula(c.Text)
	r.value, err = r.values.Append(r.value[:0], c, scalar.Storage(t))
	return err
}
