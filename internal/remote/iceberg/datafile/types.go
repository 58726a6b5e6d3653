package datafile

import (
	"encoding/binary"
	"math"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/remote/files/parquetfile"
)

// The field IDs of the columns of a file with deletes by position.
const (
	PathID     = 2147483546
	PositionID = 2147483545
)

// The field IDs of the columns with which a row keeps its lineage in a rewritten file.
const (
	RowID     = 2147483540
	UpdatedID = 2147483539
)

// The precisions up to which a decimal is stored in an int of 32 and of 64 bits.
const maxInt32Digits, maxInt64Digits = 9, 18

// primitiveNode returns the Parquet type that Iceberg prescribes for t, or nil.
func primitiveNode(t ice.Type) parquet.Node {
	switch t := t.(type) {
	case ice.BooleanType:
		return parquet.Leaf(parquet.BooleanType)
	case ice.Int32Type:
		return parquet.Leaf(parquet.Int32Type)
	case ice.Int64Type:
		return parquet.Leaf(parquet.Int64Type)
	case ice.Float32Type:
		return parquet.Leaf(parquet.FloatType)
	case ice.Float64Type:
		return parquet.Leaf(parquet.DoubleType)
	case ice.StringType:
		return parquet.String()
	case ice.BinaryType:
		return parquet.Leaf(parquet.ByteArrayType)
	case ice.FixedType:
		return parquet.Leaf(parquet.FixedLenByteArrayType(t.Len()))
	case ice.UUIDType:
		return parquet.UUID()
	case ice.DateType:
		return parquet.Date()
	case ice.TimeType:
		return parquet.TimeAdjusted(parquet.Microsecond, false)
	case ice.TimestampType:
		return parquet.TimestampAdjusted(parquet.Microsecond, false)
	case ice.TimestampTzType:
		return parquet.TimestampAdjusted(parquet.Microsecond, true)
	case ice.TimestampNsType:
		return parquet.TimestampAdjusted(parquet.Nanosecond, false)
	case ice.TimestampTzNsType:
		return parquet.TimestampAdjusted(parquet.Nanosecond, true)
	case ice.DecimalType:
		return parquet.Decimal(t.Scale(), t.Precision(), decimalStorage(t.Precision()))
	}
	return nil
}

func decimalStorage(precision int) parquet.Type {
	switch {
	case precision <= maxInt32Digits:
		return parquet.Int32Type
	case precision <= maxInt64Digits:
		return parquet.Int64Type
	}
	return parquet.FixedLenByteArrayType(parquetfile.DecimalSize(precision))
}

func (l *Leaf) isDecimal() bool {
	_, is := l.Type.(ice.DecimalType)
	return is
}

// Serialize appends a value that is not null in the form that Iceberg has for bounds.
func (l *Leaf) Serialize(dst []byte, v parquet.Value) []byte {
	if !l.isDecimal() {
		return v.AppendBytes(dst)
	}
	wide := Unscaled(v)
	// A decimal has the fewest bytes that keep its sign.
	short := wide[:]
	for len(short) > 1 && short[0] == byte(int8(short[1])>>7) {
		short = short[1:]
	}
	return append(dst, short...)
}

// AsKey returns the form in which a value of a key column is compared. An infinite date or timestamp has
// several numbers, depending on the release of Debezium or Weir that wrote it, and all are one key.
func (l *Leaf) AsKey(v parquet.Value) parquet.Value {
	if v.IsNull() {
		return v
	}
	switch l.Type.(type) {
	case ice.DateType:
		return parquet.Int32Value(logical.UniqueDate(v.Int32()))
	case ice.TimestampType, ice.TimestampTzType:
		return parquet.Int64Value(logical.UniqueMicros(v.Int64()))
	}
	return v
}

// Unscaled returns an int or a decimal of any storage in big-endian two's complement.
func Unscaled(v parquet.Value) (wide [16]byte) {
	var buffer [8]byte
	number := buffer[:]
	switch v.Kind() {
	case parquet.Int32:
		binary.BigEndian.PutUint64(number, uint64(v.Int32()))
	case parquet.Int64:
		binary.BigEndian.PutUint64(number, uint64(v.Int64()))
	default:
		number = v.ByteArray()
	}
	if len(number) > 0 && number[0] >= 0x80 {
		binary.BigEndian.PutUint64(wide[:], math.MaxUint64)
		binary.BigEndian.PutUint64(wide[8:], math.MaxUint64)
	}
	number = number[max(0, len(number)-len(wide)):]
	copy(wide[len(wide)-len(number):], number)
	return wide
}
