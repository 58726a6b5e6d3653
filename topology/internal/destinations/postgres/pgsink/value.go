package pgsink

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"math"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/timetext"
)

// maxDimensions is the limit of PostgreSQL for arrays.
const maxDimensions = 6

// These errors quote no value, so every client of the status may see them.
var (
	errNUL        = errors.New("the text has a NUL character, which PostgreSQL cannot store")
	errRounded    = errors.New("the value would be rounded; widen the column, or round in the pipeline")
	errNotList    = errors.New("the value is not a list")
	errDimensions = errors.New("the nested lists are empty, unequal in shape, or more than 6 deep; use a jsonb column")
	errNotBase64  = errors.New("the value is not a string in base64")
	errNotTime    = errors.New("the value is not a time, expected RFC 3339 or epoch milliseconds")
)

func isNull(value []byte) bool { return value[0] == 'n' }

// appendValue appends PostgreSQL's text for a valid JSON value other than null. It refuses a value
// that the server would change silently, and leaves all other checks to the server.
func (t *columnType) appendValue(dst, value []byte) ([]byte, error) {
	switch {
	case !t.array:
		return t.appendScalar(dst, value)
	case value[0] != '[':
		return nil, errNotList
	}
	return t.appendArray(dst, value, 0, new(shape))
}

// shape has the length of the lists at each depth of an array. It has scalarLength at the depth of
// the scalars, and 0 where nothing was seen yet. PostgreSQL 15 silently reshapes some uneven arrays.
type shape [maxDimensions + 1]int

const scalarLength = -1

func (s *shape) note(depth, length int) error {
	if s[depth] != 0 && s[depth] != length || depth > 0 && length == 0 {
		return errDimensions
	}
	s[depth] = length
	return nil
}

func (t *columnType) appendArray(dst, list []byte, depth int, seen *shape) ([]byte, error) {
	if depth == maxDimensions {
		return nil, errDimensions
	}
	dst = append(dst, '{')
	var text []byte
	length := 0
	err := lazyjson.Elements(list, func(element []byte) (err error) {
		length++
		if length > 1 {
			dst = append(dst, ',')
		}
		switch {
		case element[0] == '[' && t.class != jsonClass:
			dst, err = t.appendArray(dst, element, depth+1, seen)
			return err
		case isNull(element):
			dst = append(dst, "NULL"...)
		default:
			text, err = t.appendScalar(text[:0], element)
			dst = appendElement(dst, text)
		}
		return cmp.Or(err, seen.note(depth+1, scalarLength))
	})
	return append(dst, '}'), cmp.Or(err, seen.note(depth, length))
}

func appendElement(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, c := range text {
		if c == '"' || c == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}

func (t *columnType) appendScalar(dst, value []byte) ([]byte, error) {
	switch {
	case t.class == jsonClass:
		return t.jsonText.appendDocument(dst, value), nil
	case value[0] != '"' && t.class == bytesClass:
		return nil, errNotBase64
	case value[0] != '"':
		return t.appendText(dst, value)
	case t.isInstant() && len(bytes.Trim(value, `"0123456789`)) == 0: // "20260131" is not in milliseconds
		return nil, errNotTime
	case bytes.IndexByte(value, '\\') < 0:
		return t.appendText(dst, value[1:len(value)-1])
	}
	text, err := lazyjson.Unquote(nil, value)
	if err != nil {
		return nil, err
	}
	return t.appendText(dst, text)
}

func (t *columnType) isInstant() bool { return t.class == timestampClass || t.class == dateClass }

// appendText is appendScalar for a value without quotes.
func (t *columnType) appendText(dst, text []byte) ([]byte, error) {
	switch {
	case bytes.IndexByte(text, 0) >= 0:
		return nil, errNUL
	case t.class == intClass:
		return append(dst, trimFraction(text)...), nil
	case t.class == bytesClass:
		raw, err := base64.StdEncoding.AppendDecode(nil, text)
		if err != nil {
			return nil, errNotBase64
		}
		return appendBytes(dst, raw), nil
	case t.isInstant():
		return t.appendInstant(dst, text)
	case t.class == numericClass && t.scale != anyScale && !fitsScale(text, t.scale),
		t.class == timeClass && fractionDigits(text) > t.scale:
		return nil, errRounded
	}
	return append(dst, text...), nil
}

func appendBytes(dst, raw []byte) []byte { return hex.AppendEncode(append(dst, `\x`...), raw) }

// appendInstant writes a time in UTC, so that neither the session's zone nor its DateStyle matters.
func (t *columnType) appendInstant(dst, text []byte) ([]byte, error) {
	if string(text) == "infinity" || string(text) == "-infinity" {
		return append(dst, text...), nil
	}
	at, ok := parseInstant(string(text))
	if !ok {
		return nil, errNotTime
	}
	digits := fractionDigits(text)
	if t.cutsTimes {
		at, digits = at.Truncate(time.Duration(math.Pow10(9-max(t.scale, 3)))), 0
	}
	out := at.UTC().AppendFormat(dst, time.RFC3339Nano)
	if max(digits, fractionDigits(out[len(dst):])) > t.scale ||
		t.class == dateClass && !at.Truncate(24*time.Hour).Equal(at) {
		return nil, errRounded
	}
	return out, nil
}

func parseInstant(text string) (time.Time, bool) {
	if len(text) < len(time.DateOnly) || text[4] != '-' {
		ms, err := strconv.ParseInt(text, 10, 64)
		at := time.UnixMilli(ms).UTC()
		return at, err == nil && at.Year() >= 1 && at.Year() <= 9999
	}
	at, _, ok := timetext.Parse(text)
	return at, ok
}

// fractionDigits counts the digits after the first point, without the zeros at their end.
func fractionDigits(text []byte) (n int) {
	_, fraction, _ := bytes.Cut(text, []byte("."))
	for i := 0; i < len(fraction) && (fraction[i] >= '0' && fraction[i] <= '9' || fraction[i] == '_'); i++ {
		if fraction[i] != '0' {
			n = i + 1
		}
	}
	return n
}

// trimFraction removes the zeros at the end of a number's fraction, and then a final point.
func trimFraction(number []byte) []byte {
	if bytes.IndexByte(number, '.') < 0 || bytes.ContainsAny(number, "eE") {
		return number
	}
	return bytes.TrimSuffix(bytes.TrimRight(number, "0"), []byte("."))
}

// fitsScale reports whether a number is a multiple of 10^-scale.
func fitsScale(number []byte, scale int) bool {
	number = bytes.TrimSpace(number)
	var exponent int64
	if i := bytes.IndexAny(number, "eE"); i >= 0 {
		exponent, _ = strconv.ParseInt(string(number[i+1:]), 10, 32) // the server refuses an invalid one
		number = number[:i]
	}
	digits := fractionDigits(number)
	if digits == 0 {
		whole, _, _ := bytes.Cut(number, []byte("."))
		digits = len(bytes.TrimRight(whole, "0")) - len(whole)
	}
	return int64(digits)-exponent <= int64(scale) || !bytes.ContainsAny(number, "123456789")
}
