package csvtext

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/csvscan"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/numbertext"
	"github.com/weirstream/weir/topology/row"
)

// Converter turns cells into JSON values.
type Converter struct {
	Dialect
	// Detect makes the converter infer the decimal mark from the numbers if the dialect sets none.
	// A number whose mark differs from that of the earlier ones is then an error.
	Detect   bool
	decimals numbertext.Detector
}

var errNotUTF8 = errors.New("the text is not UTF-8; save it as UTF-8")

// Append appends the JSON value that a cell has as type t. With the type row.Any, the cell is a
// string. The cell is null if it has no quotes and equals Dialect.Null, or if it is blank and t is
// a number or a boolean.
func (v *Converter) Append(dst []byte, c csvscan.Cell, t row.Type) ([]byte, error) {
	isText, trimmed := t == row.String || t == row.Any, bytes.TrimSpace(c.Text)
	switch {
	case !c.Quoted && string(c.Text) == v.Null, !isText && len(trimmed) == 0:
		return append(dst, "null"...), nil
	case !utf8.Valid(c.Text):
		return nil, errNotUTF8
	case isText:
		return lazyjson.AppendQuoted(dst, c.Text), nil
	case t == row.Bool:
		return appendBool(dst, trimmed)
	}
	plain, err := v.withPoint(trimmed)
	if err != nil {
		return nil, err
	}
	dst, ok := appendNumber(dst, plain, t)
	if !ok {
		return nil, fmt.Errorf("%.40q is not a number of type %s; correct it, or set csv.decimal or csv.null_text",
			trimmed, t)
	}
	return dst, nil
}

func appendBool(dst, text []byte) ([]byte, error) {
	switch string(bytes.ToLower(text)) {
	case "true", "t", "yes", "y", "1":
		return append(dst, "true"...), nil
	case "false", "f", "no", "n", "0":
		return append(dst, "false"...), nil
	}
	return nil, fmt.Errorf("%.40q is not a bool, expected true, false, yes, no, 1 or 0", text)
}

// withPoint returns a number with a decimal point and without the marks between thousands.
func (v *Converter) withPoint(text []byte) (_ []byte, err error) {
	mark := v.Decimal
	// Without a mark that is set or to be detected, the text must be a plain number already. A text
	// without any mark needs no change either.
	if mark == 0 && !v.Detect || !bytes.ContainsAny(text, numbertext.Marks) {
		return text, nil
	}
	if mark == 0 {
		// Spreadsheets that separate columns by commas use decimal points.
		if mark, err = v.decimals.Mark(text, v.Separator == ','); err != nil {
			return nil, fmt.Errorf("%w; correct it, or set csv.decimal to point or comma", err)
		}
	}
	plain, ok := numbertext.WithPoint(text, mark)
	if !ok {
		return nil, fmt.Errorf("%.40q is not a number with the decimal mark %q; correct it, or set csv.decimal",
			text, mark)
	}
	return plain, nil
}

// appendNumber appends a number as JSON, and reports whether it has type t. An int may be 5.00, but
// not 5.000, which may mean thousands, or 5E+12, from which a spreadsheet has cut digits.
func appendNumber(dst, text []byte, t row.Type) ([]byte, bool) {
	n, ok := numbertext.Parse(text)
	start := len(dst)
	if n.Negative {
		dst = append(dst, '-')
	}
	n.Whole = bytes.TrimLeft(n.Whole, "0")
	if len(n.Whole) == 0 {
		dst = append(dst, '0')
	}
	dst = append(dst, n.Whole...)
	if t == row.Int {
		_, err := strconv.ParseInt(string(dst[start:]), 10, 64)
		return dst, ok && err == nil && n.Exponent == 0 && bytes.HasPrefix([]byte("00"), n.Fraction)
	}
	if len(n.Fraction) > 0 {
		dst = append(append(dst, '.'), n.Fraction...)
	}
	if n.Exponent != 0 {
		dst = strconv.AppendInt(append(dst, 'e'), n.Exponent, 10)
	}
	_, err := row.ParseText(dst[start:], t)
	return dst, ok && err == nil
}

// AppendName appends the name of a member to an unfinished JSON object.
func AppendName(object []byte, name string) []byte {
	if len(object) > len("{") {
		object = append(object, ',')
	}
	return append(lazyjson.AppendQuoted(object, []byte(name)), ':')
}
