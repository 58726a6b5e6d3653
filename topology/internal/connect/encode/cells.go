package encode

import (
	"math"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

// maxCellRow is the size of the largest row that is encoded from cells. Its JSON is certain to stay
// within schema.MaxDecodedBytes, so only JSON has to check that limit.
const maxCellRow = schema.MaxDecodedBytes / 16

// cellReader reads a row as the cells that an encoder takes in place of the row's JSON.
type cellReader struct {
	columns row.Schema
	// types has the type of each column in the sink's schema.
	types []*schema.Type
	cells []schema.Cell
	// text is the memory of the cells whose JSON the row does not hold.
	text []byte
}

// newCellReader returns nil unless convert writes rows as objects, and values can take those rows
// directly. t is the type of its schema.
func newCellReader(convert *format.Encoder, values *serde.Encoder, t *schema.Type) *cellReader {
	c := &cellReader{columns: row.Schema{Columns: convert.ObjectColumns()}}
	var names []string
	for _, column := range c.columns.Columns {
		names, c.types = append(names, column.Name), append(c.types, t.Field(column.Name))
	}
	if names == nil || t.Kind != schema.Record || !values.Bind(names) {
		return nil
	}
	c.cells = make([]schema.Cell, len(names))
	return c
}

// load fills c.cells with views into value. It reports false for a tombstone, for a row that is too
// large, and for a row that has no JSON form.
func (c *cellReader) load(value []byte) bool {
	if value == nil || len(value) > maxCellRow {
		return false
	}
	c.text = c.text[:0]
	for i := range c.cells {
		v, err := c.columns.Get(value, i)
		if err != nil || c.set(&c.cells[i], v) != nil {
			return false
		}
	}
	return true
}

// set gives cell the value v. A value has a typed form only if its JSON would give it back unchanged.
// That excludes a zero, which loses its sign, and bytes that are not UTF-8, which are replaced.
func (c *cellReader) set(cell *schema.Cell, v row.Value) (err error) {
	switch kind := v.Kind(); {
	case kind == row.IsString && utf8.Valid(v.Text()):
		*cell = schema.Cell{Form: schema.StringForm, Text: v.Text()}
	case kind == row.IsInt:
		*cell = schema.Cell{Form: schema.IntForm, Bits: uint64(v.Int())}
	case kind == row.IsFloat && !v.HasLiteral() && v.Float() != 0 && math.Abs(v.Float()) <= math.MaxFloat64:
		*cell = schema.Cell{Form: schema.FloatForm, Bits: math.Float64bits(v.Float())}
	case kind == row.IsJSON || kind == row.IsDecimal:
		*cell = schema.Cell{Text: v.Text()}
	default:
		start := len(c.text)
		if c.text, err = v.AppendJSON(c.text); err == nil {
			*cell = schema.Cell{Text: c.text[start:]}
		}
	}
	return err
}

// cutTimes applies logical.CutTimes to copies of the cells, and reports whether it has changed one.
func (c *cellReader) cutTimes() (changed bool) {
	for i, t := range c.types {
		cell := &c.cells[i]
		isTimestamp := t != nil && (t.Kind == schema.Timestamp || t.Kind == schema.LocalTimestamp)
		if isTimestamp || cell.Form == schema.JSONForm && logical.MayCut(cell.Text) {
			start := len(c.text)
			c.text = logical.AppendCell(c.text, cell)
			*cell = schema.Cell{Text: c.text[start:]}
			changed = logical.CutTimes(cell.Text, t) || changed
		}
	}
	return changed
}
