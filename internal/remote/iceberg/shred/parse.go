package shred

import (
	"encoding/json"
	"unicode/utf8"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/remote/files/parquetfile"
	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
)

// The digits after the seconds of a time in microseconds and in nanoseconds.
const micros, nanos = 6, 9

// newParser returns the parser for a leaf. It takes the same JSON as a column of the sink for
// files. rounds is true if the job writes quotients.
func newParser(leaf *datafile.Leaf, rounds, cutsTimes bool) parquetfile.Parser {
	switch t := leaf.Type.(type) {
	case ice.Int32Type:
		return func(v []byte) (parquet.Value, bool) {
			n, err := logical.ParseInt(v, 32)
			return parquet.Int32Value(int32(n)), err == nil
		}
	case ice.Float32Type:
		return func(v []byte) (parquet.Value, bool) {
			f, err := logical.ParseFloat(v, 32)
			return parquet.FloatValue(float32(f)), err == nil
		}
	case ice.StringType:
		return refine(schema.Type{Kind: schema.String}, func(v parquet.Value) (parquet.Value, bool) {
			return v, utf8.Valid(v.ByteArray())
		})
	case ice.FixedType:
		return refine(schema.Type{Kind: schema.Bytes}, func(v parquet.Value) (parquet.Value, bool) {
			return parquet.FixedLenByteArrayValue(v.ByteArray()), len(v.ByteArray()) == t.Len()
		})
	case ice.DecimalType:
		decimal := schema.Type{Kind: schema.Decimal, Precision: t.Precision(), Scale: t.Scale(), Quotient: rounds}
		return refine(decimal, func(v parquet.Value) (parquet.Value, bool) { return leaf.FromUnscaled(v), true })
	case ice.TimestampNsType:
		return parquetfile.NewParser(&schema.Type{Kind: schema.LocalTimestamp, Scale: nanos}, false)
	case ice.TimestampTzNsType:
		return parquetfile.NewParser(&schema.Type{Kind: schema.Timestamp, Scale: nanos}, false)
	case ice.TimeType:
		const perMicro, perDay = 1e3, 24 * 60 * 60 * 1e9
		return refine(schema.Type{Kind: schema.Time, Scale: nanos}, func(v parquet.Value) (parquet.Value, bool) {
			n := v.Int64()
			return parquet.Int64Value(n / perMicro), n < perDay && (cutsTimes || n%perMicro == 0)
		})
	}
	kind := map[ice.Type]schema.Kind{
		ice.BooleanType{}: schema.Bool, ice.Int64Type{}: schema.Int, ice.Float64Type{}: schema.Float,
		ice.BinaryType{}: schema.Bytes, ice.UUIDType{}: schema.UUID, ice.DateType{}: schema.Date,
		ice.TimestampType{}: schema.LocalTimestamp, ice.TimestampTzType{}: schema.Timestamp,
	}[leaf.Type]
	return parquetfile.NewParser(&schema.Type{Kind: kind, Scale: micros}, cutsTimes)
}

// refine returns a parser that passes the values of the type t through then.
func refine(t schema.Type, then func(parquet.Value) (parquet.Value, bool)) parquetfile.Parser {
	parse := parquetfile.NewParser(&t, false)
	return func(value []byte) (parquet.Value, bool) {
		if v, fits := parse(value); fits {
			return then(v)
		}
		return parquet.Value{}, false
	}
}

// fromText appends the JSON for a value of n that arrives as plain text, as the key of a record or
// of a map does.
func (n *node) fromText(dst, text []byte) []byte {
	switch n.Type.(type) {
	case ice.StringType, ice.BinaryType, ice.FixedType:
	default:
		if json.Valid(text) && len(lazyjson.Trim(text)) == len(text) {
			return append(dst, text...)
		}
	}
	return lazyjson.AppendQuoted(dst, text)
}
