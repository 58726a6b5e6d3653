package shred

import (
	"encoding/binary"
	"encoding/json"
	"math"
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
		return refine(schema.Type{Kind: schema.Int}, narrow)
	case ice.Float32Type:
		return func(buffer, v []byte) ([]byte, bool) {
			f, err := logical.ParseFloat(v, 32)
			return binary.LittleEndian.AppendUint32(buffer, math.Float32bits(float32(f))), err == nil
		}
	case ice.StringType:
		return refine(schema.Type{Kind: schema.String}, func(v []byte) ([]byte, bool) { return v, utf8.Valid(v) })
	case ice.FixedType:
		return refine(schema.Type{Kind: schema.Bytes}, func(v []byte) ([]byte, bool) { return v, len(v) == t.Len() })
	case ice.DecimalType:
		decimal := schema.Type{Kind: schema.Decimal, Precision: t.Precision(), Scale: t.Scale(), Quotient: rounds}
		if leaf.Kind == parquet.Int32 {
			return refine(decimal, narrow)
		}
		return parquetfile.NewParser(&decimal, false, nil)
	case ice.TimestampNsType:
		return parquetfile.NewParser(&schema.Type{Kind: schema.LocalTimestamp, Scale: nanos}, false, nil)
	case ice.TimestampTzNsType:
		return parquetfile.NewParser(&schema.Type{Kind: schema.Timestamp, Scale: nanos}, false, nil)
	case ice.TimeType:
		const perMicro, perDay = 1e3, 24 * 60 * 60 * 1e9
		return refine(schema.Type{Kind: schema.Time, Scale: nanos}, func(v []byte) ([]byte, bool) {
			n := binary.LittleEndian.Uint64(v)
			return binary.LittleEndian.AppendUint64(v[:0], n/perMicro), n < perDay && (cutsTimes || n%perMicro == 0)
		})
	}
	kind := map[ice.Type]schema.Kind{
		ice.BooleanType{}: schema.Bool, ice.Int64Type{}: schema.Int, ice.Float64Type{}: schema.Float,
		ice.BinaryType{}: schema.Bytes, ice.UUIDType{}: schema.UUID, ice.DateType{}: schema.Date,
		ice.TimestampType{}: schema.LocalTimestamp, ice.TimestampTzType{}: schema.Timestamp,
	}[leaf.Type]
	return parquetfile.NewParser(&schema.Type{Kind: kind, Scale: micros}, cutsTimes, nil)
}

// refine returns a parser that passes the plain values of the type t through then.
func refine(t schema.Type, then func(plain []byte) ([]byte, bool)) parquetfile.Parser {
	parse := parquetfile.NewParser(&t, false, nil)
	return func(buffer, value []byte) ([]byte, bool) {
		if plain, fits := parse(buffer, value); fits {
			return then(plain)
		}
		return buffer, false
	}
}

// narrow turns an INT64 into an INT32, and reports whether it fits.
func narrow(plain []byte) ([]byte, bool) {
	n := int64(binary.LittleEndian.Uint64(plain))
	return plain[:4], n == int64(int32(n))
}

// fromText returns the parquetfile.Node.FromText for a type. The key of a record may be plain text too.
func fromText(t ice.Type) func(dst, text []byte) []byte {
	switch t.(type) {
	case ice.StringType, ice.BinaryType, ice.FixedType:
		return lazyjson.AppendQuoted
	}
	return func(dst, text []byte) []byte {
		if json.Valid(text) && len(lazyjson.Trim(text)) == len(text) {
			return append(dst, text...)
		}
		return lazyjson.AppendQuoted(dst, text)
	}
}
