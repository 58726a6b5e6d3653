package row

import (
	"bytes"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/internal/eval/digits"
	"github.com/weirstream/weir/topology/internal/eval/rowlayout"
)

// The functions of this file handle the common values between JSON text and rows without a general
// conversion. Each reports false for other values, and the caller then takes the general way.

// View returns raw as a value of type t, without a copy. raw is valid JSON, or nil for null. It
// reports false unless raw is null, an int, a string without escape sequences or a decimal in plain
// form that is of type t. The caller must then use FromJSON and As.
func View(raw []byte, t Type) (Value, bool) {
	switch {
	case len(raw) == 0:
		return Value{}, true
	case raw[0] == '"':
		return OfText(raw[1 : len(raw)-1]), (t == String || t == Any) && bytes.IndexByte(raw, '\\') < 0
	case t == Decimal:
		return OfDecimal(raw), decimal.IsPlain(raw)
	}
	n, ok := digits.Parse(raw)
	return OfInt(n), ok && (t == Int || t == Any)
}

// Verbatim returns a value for a column of type Any that holds the valid JSON text raw unparsed. It
// reports false for null, and if FromJSON followed by AppendJSON might change the text.
func Verbatim(raw []byte) (Value, bool) {
	ok := len(raw) > 0 && raw[0] != 'n' && string(raw) != "-0" && (raw[0] != '"' || bytes.IndexByte(raw, '\\') < 0)
	return Value{kind: IsJSON, view: viewOf(raw)}, ok
}

// AppendObject appends the columns of a row as JSON, each after its element of names. It reports
// false for a corrupt row and for a float that JSON cannot hold. It may overwrite the spare capacity
// of dst.
func (s *Schema) AppendObject(dst, row []byte, names [][]byte) (_ []byte, ok bool) {
	if len(row) < s.FixedSize() {
		return dst, false
	}
	slots, tail := rowlayout.Cut(row, len(s.Columns))
	for i := range s.Columns {
		dst = append(dst, names[i]...)
		bits := rowlayout.Bits(slots, i)
		t := s.Columns[i].Type
		switch {
		case rowlayout.IsNull(row, i):
			dst = append(dst, "null"...)
			continue
		case t == Int:
			dst = digits.Append(dst, int64(bits))
			continue
		case t == String || t == Decimal || t == Any:
			start, end := rowlayout.Text(bits)
			if end > uint64(len(tail)) {
				return dst, false
			}
			if dst, ok = appendText(dst, tail[start:end], t); ok {
				continue
			}
		}
		v, err := s.Get(row, i)
		if err == nil {
			dst, err = v.AppendJSON(dst)
		}
		if err != nil {
			return dst, false
		}
	}
	return append(dst, '}'), true
}

// appendText appends the text of a column of type t as JSON. It reports false, and appends nothing,
// if the text has to be parsed.
func appendText(dst, text []byte, t Type) ([]byte, bool) {
	switch {
	case t == String:
		return lazyjson.AppendQuoted(dst, text), true
	case t == Any && !isFormatted(text):
		return dst, false
	}
	return append(dst, text...), true
}

// isFormatted reports whether FromJSON followed by AppendJSON is certain to give raw back. A number
// either keeps its text or is formatted to the same text; only -0 becomes 0.
func isFormatted(raw []byte) bool {
	if len(raw) > 1 && raw[0] == '"' {
		return lazyjson.IsPlain(raw[1 : len(raw)-1])
	}
	return len(raw) > 0 && string(raw) != "-0"
}
