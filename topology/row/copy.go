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

// View is a shortcut for FromJSON followed by As(t), which copies nothing. raw is valid JSON, or
// nil for a missing value, which gives null. View handles three more cases: a string without escape
// sequences for the types String and Any, an int for Int and Any, and a short number in plain form
// (decimal.IsPlain) for Decimal. For all else it reports false, and the caller must use FromJSON
// and As.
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
	// Parsing and formatting turn -0 into 0, and may spell an escape sequence differently.
	ok := len(raw) > 0 && raw[0] != 'n' && string(raw) != "-0" && (raw[0] != '"' || bytes.IndexByte(raw, '\\') < 0)
	return Value{kind: IsJSON, view: viewOf(raw)}, ok
}

// AppendObject appends a row as a JSON object. names[i] is all the text that precedes the value of
// column i, including the opening brace or the comma, the quoted name and the colon. It reports
// false for a corrupt row and for a float that JSON cannot hold. It may overwrite the spare
// capacity of dst.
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
		// A bool, a float, and text that has to be parsed take the general way.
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
