package keyed

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

// Values describes stored values in a verb.State, so that "weir state" can show them and a restore
// can refuse values of another shape.
type Values struct {
	Format string `json:"format"`
	// Columns are the name and the type of each column of a row.
	Columns [][2]string `json:"columns,omitempty"`
}

// ValuesOf describes the values of a shape, or the rows in the changes of a table.
func ValuesOf(shape *format.Shape) Values {
	v := Values{Format: shape.Format.String()}
	if shape.Format == format.Row {
		for _, c := range shape.Fields.Columns {
			v.Columns = append(v.Columns, [2]string{c.Name, c.Type.String()})
		}
	}
	return v
}

// String describes the values in messages. If two Values give the same text, they describe the same
// encoding.
func (v Values) String() string {
	if len(v.Columns) == 0 {
		return v.Format + " values"
	}
	var columns []string
	for _, c := range v.Columns {
		columns = append(columns, c[0]+" "+c[1])
	}
	return "the fields " + strings.Join(columns, ", ")
}

// Mismatch tells why the stored values v do not fit an input.
func (v Values) Mismatch(input Values) string { return v.MismatchIn(input, scriptnames.Terms{}) }

// MismatchIn tells why the stored values v do not fit an input. terms translates generated column
// names into those of the user's SQL script.
func (v Values) MismatchIn(input Values, terms scriptnames.Terms) string {
	return cmp.Or(v.ChangedColumns(input, terms), "it stores "+v.String()+", and its input now has "+input.String())
}

// ChangedColumns describes the columns that an input has gained, lost or retyped since v was
// stored. It returns "" if there are none, or if either has no columns. terms is as for MismatchIn.
func (v Values) ChangedColumns(input Values, terms scriptnames.Terms) string {
	if len(v.Columns) == 0 || len(input.Columns) == 0 {
		return ""
	}

	var changes []string
	for _, c := range input.Columns {
		if stored := v.typeName(c[0]); stored == "" {
			changes = append(changes, terms.Column(c[0])+" is new")
		} else if stored != c[1] {
			changes = append(changes, terms.Column(c[0])+" was "+stored+" and is now "+c[1])
		}
	}
	for _, c := range v.Columns {
		if input.typeName(c[0]) == "" {
			changes = append(changes, terms.Column(c[0])+" is gone")
		}
	}

	if changes == nil {
		return ""
	}
	return "its input differs from its stored rows: " + strings.Join(changes, ", ")
}

// typeName returns the type of a column, or "" if v lacks the column.
func (v Values) typeName(column string) string {
	if i := slices.IndexFunc(v.Columns, func(c [2]string) bool { return c[0] == column }); i >= 0 {
		return v.Columns[i][1]
	}
	return ""
}

// AppendJSON appends a value as JSON. A value that is not text becomes {"base64": "…"}.
func (v Values) AppendJSON(dst, value []byte) ([]byte, error) {
	if value == nil {
		return append(dst, "null"...), nil
	}
	// Parse knows only the formats of topics. Any other value is a row, which needs a Writer.
	if f, ok := format.Parse(v.Format); ok {
		decoded, err := f.Codec().Decode(value)
		if err == nil && decoded.Kind() == row.IsJSON {
			return compact(dst, decoded.Text())
		}
		// A value that cannot be decoded, and a string that is not UTF-8, appear in base64.
		if err == nil && (decoded.Kind() != row.IsString || utf8.Valid(value)) {
			text, err := decoded.AppendJSON(nil)
			if err != nil {
				return nil, err
			}
			return compact(dst, text)
		}
		return appendBinary(dst, value), nil
	}
	return v.Writer().AppendJSON(dst, value)
}

// Writer renders many values of one stream as JSON. It belongs to one goroutine.
type Writer struct {
	values Values
	// rows is nil unless the values are rows.
	rows   *format.Encoder
	schema row.Schema
	// objects is nil unless the values are JSON. It validates faster than the codec does.
	objects *lazyjson.Finder
}

// Writer returns a Writer for the values.
func (v Values) Writer() *Writer {
	if v.Format == format.JSON.String() {
		return &Writer{values: v, objects: lazyjson.NewFinder(nil)}
	}
	if _, ok := format.Parse(v.Format); ok {
		return &Writer{values: v}
	}
	shape := format.Shape{Format: format.Row}
	for _, c := range v.Columns {
		t, _ := row.ParseType(c[1])
		shape.Fields.Columns = append(shape.Fields.Columns, row.Column{Name: c[0], Type: t})
	}
	return &Writer{rows: format.NewRejectEncoder(shape), schema: shape.Fields}
}

// Schema returns the columns of the values. It has none unless they are rows.
func (w *Writer) Schema() row.Schema { return w.schema }

// CheckFinite returns an error if the value is a row with a number that no sink can write, such as
// the result of a division by zero.
func (w *Writer) CheckFinite(value []byte) error { return w.schema.CheckFinite(value) }

// NullNonFinite returns a copy of a row with null in place of the numbers that CheckFinite refuses.
func (w *Writer) NullNonFinite(value []byte) ([]byte, error) {
	values := make([]row.Value, len(w.schema.Columns))
	for i, c := range w.schema.Columns {
		v, err := w.schema.Get(value, i)
		if err != nil {
			return nil, err
		}
		if c.Type != row.Float || v.IsNamedFloat() || !math.IsNaN(v.Float()) && !math.IsInf(v.Float(), 0) {
			values[i] = v
		}
	}
	return w.schema.Append(nil, values)
}

// AppendJSON appends a value as JSON, with the same result as Values.AppendJSON.
func (w *Writer) AppendJSON(dst, value []byte) ([]byte, error) {
	// A valid JSON object needs no decoding.
	if w.objects != nil && len(value) > 0 && value[0] == '{' && w.objects.Locate(value, nil) == nil {
		return compact(dst, value)
	}
	if w.rows == nil || value == nil {
		return w.values.AppendJSON(dst, value)
	}
	text, err := w.rows.Encode(value)
	if err != nil {
		return nil, err
	}
	return compact(dst, text)
}

// compact appends valid JSON on one line.
func compact(dst, text []byte) ([]byte, error) {
	if !hasSpace(text) {
		return append(dst, text...), nil
	}
	out := bytes.NewBuffer(dst)
	err := json.Compact(out, text)
	return out.Bytes(), err
}

// hasSpace reports whether valid JSON has white space outside its strings.
func hasSpace(text []byte) bool {
	lacks := func(b byte) bool { return bytes.IndexByte(text, b) < 0 }
	if lacks(' ') && lacks('\n') && lacks('\t') && lacks('\r') {
		return false
	}
	for i := 0; i < len(text); i++ {
		if text[i] <= ' ' {
			return true
		}
		if text[i] == '"' {
			i = closingQuote(text, i+1)
		}
	}
	return false
}

// closingQuote returns the index of the quote that ends the string in which i lies.
func closingQuote(text []byte, i int) int {
	for {
		n := bytes.IndexByte(text[i:], '"')
		if n < 0 {
			return len(text)
		}
		i += n
		escapes := 0
		for text[i-1-escapes] == '\\' { // stops at the opening quote at the latest
			escapes++
		}
		if escapes%2 == 0 {
			return i
		}
		i++
	}
}

// appendBinary appends a value that is not text as a JSON object.
func appendBinary(dst, value []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(dst, `{"base64":"`...), value), `"}`...)
}
