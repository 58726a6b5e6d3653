package viewrows

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
)

// row returns the view's row for r, which must not be a tombstone. key has the values of the key's
// columns. A column that the record lacks is null.
func (d *decoder) row(r *record.Record, key []json.RawMessage) ([]byte, error) {
	object, err := d.object(r)
	if err != nil {
		return nil, err
	}
	if err := d.finder.Fields(object, d.found); err != nil {
		return nil, err
	}

	row := append(make([]byte, 0, len(object)+len(r.Key)), '{')
	for i, name := range d.names {
		row = append(append(row, name...), d.column(i, key)...)
	}
	if d.Open {
		row = d.appendOthers(row, object)
	}
	return append(row, '}'), nil
}

// appendOthers appends the members of a valid object that are not among the columns.
func (d *decoder) appendOthers(row, object []byte) []byte {
	_ = lazyjson.Members(object, func(name, value []byte) error { // object is valid
		if viewdef.IndexOf(d.Columns, string(name)) < 0 {
			row = append(csvtext.AppendName(row, string(name)), value...)
		}
		return nil
	})
	return row
}

// column returns the value of column i in the current record. key has the values of the key's
// columns, and a column of the key normally takes its value from there. The exception is a
// timestamp that the record's value also has: the key may write the same time in another notation,
// and the row shows it as the value does. The cells of CSV are all strings, and are converted to
// the kind of their column.
func (d *decoder) column(i int, key []json.RawMessage) []byte {
	switch value, kind := d.found[i], d.Columns[i].Kind; {
	case d.partOf[i] >= 0 && (value == nil || kind != viewdef.Timestamp):
		return key[d.partOf[i]]
	case value == nil:
		return []byte(null)
	case d.csv == nil:
		return value
	case kind == viewdef.Number: // the dialect may have a decimal comma
		return ofString(bytes.Replace(value, []byte(","), []byte("."), 1), kind)
	default:
		return ofString(value, kind)
	}
}

// object returns the value of r as a JSON object, which lasts until the next call. The caller must
// validate it.
func (d *decoder) object(r *record.Record) (value []byte, err error) {
	switch {
	case d.csv != nil:
		return d.csv.Decode(r.Value)
	case d.values != nil:
		if value, err = d.values.Decode(nil, r); err == nil {
			value, err = oneLine(value)
		}
	// The usual value needs no conversion, and so no second pass.
	case d.ValueFormat == JSON && bytes.HasPrefix(r.Value, []byte("{")) && utf8.Valid(r.Value) && !hasLineBreak(r.Value):
		return r.Value, nil
	case d.ValueFormat == JSON:
		value, err = toJSON(r.Value, JSON, viewdef.Any)
	default:
		value, err = toJSON(r.Value, d.ValueFormat, d.Columns[viewdef.IndexOf(d.Columns, d.ValueColumn)].Kind)
	}
	// A JSON object has the columns as its members. Any other value becomes the column ValueColumn.
	if err != nil || d.ValueFormat == JSON && value[0] == '{' {
		return value, err
	}

	object := csvtext.AppendName([]byte{'{'}, d.ValueColumn)
	object = append(object, value...)
	return append(object, '}'), nil
}
