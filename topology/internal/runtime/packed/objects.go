package packed

import (
	"bytes"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/row"
)

// Objects turns rows that were stored as JSON back into rows. It belongs to one goroutine.
type Objects struct {
	schema row.Schema
	values []row.Value
}

// NewObjects returns a converter from JSON objects to rows of the given schema.
func NewObjects(schema row.Schema) *Objects {
	return &Objects{schema: schema, values: make([]row.Value, len(schema.Columns))}
}

// AppendRow converts a JSON object to a row, and appends that to dst. A column that the object lacks
// is null.
func (o *Objects) AppendRow(dst, object []byte) ([]byte, error) {
	clear(o.values)
	columns, i := o.schema.Columns, -1
	err := lazyjson.Members(object, func(name, text []byte) (err error) {
		// Most objects have the order of the columns, so the next column is tried first.
		i++
		if i == len(columns) || columns[i].Name != string(name) {
			i = o.schema.Index(string(name))
		}
		if i >= 0 {
			o.values[i], err = valueOf(text, columns[i].Type)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return o.schema.Append(dst, o.values)
}

// valueOf reads the JSON of a column. A decimal keeps its trailing zeros.
func valueOf(text []byte, t row.Type) (row.Value, error) {
	switch {
	case len(text) == 0, text[0] == '"' && len(text) == 1:
		return row.Value{}, errCorrupt
	// A decimal without an exponent keeps its text as it is. A quote in the text would mean a string,
	// an n would mean null, and an e or E an exponent; FromJSON handles those.
	case t == row.Decimal && (decimal.IsPlain(text) || !bytes.ContainsAny(text, `"neE`)):
		return row.OfDecimal(text), nil
	}
	return row.FromJSON(text)
}
