package lookup

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/row"
)

// This file converts values to the declared type of a column, and encodes them as parts of a key.

// Keys and answers are lists of parts, each prefixed with its length in four bytes.
const lengthSize = 4

func appendPart(dst, part []byte) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(part))), part...)
}

func cutPart(list []byte) (part, rest []byte) {
	end := lengthSize + int(binary.BigEndian.Uint32(list))
	return list[lengthSize:end], list[end:]
}

// appendKeyPart appends v as a part of the key for a column of the given kind. Equal values, such
// as 1.0 and 1, get the same text. It reports false if no value of the kind equals v, as for null.
// A key is never rounded.
func appendKeyPart(dst []byte, v row.Value, kind schema.Kind) (_ []byte, ok bool) {
	// A time other than midnight equals no date. convert would truncate it, and find a wrong match.
	if kind == schema.Date {
		t, _ := timeOf(v, kind)
		if !t.Equal(t.Truncate(24 * time.Hour)) {
			return dst, false
		}
	}
	// The scale of 9 keeps the nanoseconds of a timestamp. Without a precision, a decimal keeps all
	// its digits.
	v, ok = convert(v, &schema.Type{Kind: kind, Scale: 9})
	if !ok || v.IsNull() {
		return dst, false
	}

	start := len(dst)
	dst = appendPart(dst, nil)
	switch v.Kind() {
	case row.IsInt:
		dst = strconv.AppendInt(dst, v.Int(), 10)
	case row.IsBool:
		dst = strconv.AppendBool(dst, v.Bool())
	case row.IsFloat:
		dst = strconv.AppendFloat(dst, v.Float(), 'f', -1, 64)
	case row.IsDecimal:
		dst = decimal.AppendCanonical(dst, v.Text())
	default:
		dst = append(dst, v.Text()...)
	}
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-lengthSize))
	return dst, true
}

// convert converts v to the declared type t, and reports whether that is possible.
func convert(v row.Value, t *schema.Type) (_ row.Value, ok bool) {
	switch {
	case v.IsNull(), t.Kind == schema.Any,
		t.Kind == schema.Int && v.Kind() == row.IsInt, t.Kind == schema.String && v.Kind() == row.IsString:
		return v, true
	case t.Kind == schema.String:
		text, err := v.AppendText(nil)
		return row.OfText(text), err == nil
	case t.Kind == schema.Date, t.Kind == schema.Timestamp:
		return toTime(v, t)
	case t.Kind == schema.Time:
		return sqleval.Respell(v, types.Of(types.Time))
	case t.Kind == schema.Bytes:
		return sqleval.Respell(v, types.Of(types.Bytes))
	case t.Kind == schema.Bool && v.Kind() == row.IsString:
		b, err := strconv.ParseBool(string(v.Text()))
		return row.OfBool(b), err == nil
	case t.Kind == schema.Bool:
		return v, v.Kind() == row.IsBool
	case t.Kind == schema.Float && v.IsNamedFloat():
		return v, true
	case t.Kind == schema.Float && v.IsNumber():
		return row.OfFloat(v.Float()), !math.IsInf(v.Float(), 0) && !math.IsNaN(v.Float())
	}
	if named, ok := row.ParseNamedFloat(v.Text()); ok && t.Kind == schema.Float {
		return named, true
	}
	return toNumber(v, t)
}

// toNumber converts v to the numeric type t. It rounds a decimal to the declared scale, and reports
// false if too many digits precede the point.
func toNumber(v row.Value, t *schema.Type) (_ row.Value, ok bool) {
	v, err := v.As(row.Decimal)
	if err != nil {
		return v, false
	}
	if t.Kind != schema.Decimal || t.Precision == 0 {
		v, err = v.As(scalar.Storage(t))
		return v, err == nil
	}

	digits, err := decimal.Round(v.Text(), int64(t.Scale), decimal.HalfUp)
	whole, _, _ := bytes.Cut(digits, []byte("."))
	return row.OfDecimal(digits), err == nil && len(bytes.TrimLeft(whole, "-0")) <= t.Precision-t.Scale
}

// toTime returns a date or a timestamp as text in UTC, with as many fractional digits of a second
// as the type declares, or three if it declares none. It accepts the years 1 to 9999, and leaves
// PostgreSQL's infinity and -infinity unchanged.
func toTime(v row.Value, to *schema.Type) (_ row.Value, ok bool) {
	if v.Kind() == row.IsString && string(bytes.TrimPrefix(v.Text(), []byte("-"))) == "infinity" {
		return v, true
	}

	layout := time.DateOnly
	if to.Kind == schema.Timestamp {
		layout = "2006-01-02T15:04:05." + "000000000"[:cmp.Or(to.Scale, 3)] + "Z"
	}
	t, ok := timeOf(v, to.Kind)
	return row.OfString(t.UTC().Format(layout)), ok && t.Year() >= 1 && t.Year() <= 9999
}

// timeOf reads a text, or the days or milliseconds since 1970 that SQL expressions give.
func timeOf(v row.Value, kind schema.Kind) (t time.Time, ok bool) {
	switch {
	case v.Kind() == row.IsString:
		t, _, ok = timetext.Parse(string(v.Text()))
		return t, ok
	case v.Kind() != row.IsInt:
		return t, false
	case kind == schema.Date:
		return time.Unix(v.Int()*24*60*60, 0).UTC(), v.Int() >= math.MinInt32 && v.Int() <= math.MaxInt32
	}
	return time.UnixMilli(v.Int()).UTC(), true
}
