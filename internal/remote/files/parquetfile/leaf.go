package parquetfile

import (
	"fmt"
	"math"

	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/schema"
)

// maxInt64Digits is the precision up to which a decimal is stored in an INT64.
const maxInt64Digits = 18

// takesMillis follows the name of a date or a timestamp in errors.
const takesMillis = ", which takes text or epoch milliseconds up to the year 9999"

// newLeaf returns the column type for t, and its name in errors. A type without a case of its own is
// stored as JSON text.
func newLeaf(t *schema.Type) (_ parquet.Node, name string) {
	switch t.Kind {
	case schema.Bool:
		return parquet.Leaf(parquet.BooleanType), "bool"
	case schema.Int:
		return parquet.Int(64), "int"
	case schema.Float:
		return parquet.Leaf(parquet.DoubleType), "float"
	case schema.String:
		return parquet.String(), "string"
	case schema.Bytes:
		return parquet.Leaf(parquet.ByteArrayType), "bytes"
	case schema.UUID:
		return parquet.UUID(), "uuid"
	case schema.Date:
		return parquet.Date(), "date" + takesMillis
	case schema.Decimal:
		return decimalLeaf(t.Precision, t.Scale), fmt.Sprintf("decimal(%d,%d)", t.Precision, t.Scale)
	case schema.Time:
		return parquet.TimeAdjusted(unitOf(t), false), fmt.Sprintf("time(%d)", storedScale(t))
	case schema.Timestamp, schema.LocalTimestamp:
		name = fmt.Sprintf("timestamp(%d)", storedScale(t)) + takesMillis
		return parquet.TimestampAdjusted(unitOf(t), t.Kind == schema.Timestamp), name
	}
	return parquet.JSON(), "any"
}

// decimalLeaf returns the column type of a decimal. Parquet stores the unscaled integer: in an INT64
// if it fits, and otherwise in a fixed number of bytes.
func decimalLeaf(precision, scale int) parquet.Node {
	physical := parquet.Int64Type
	if precision > maxInt64Digits {
		physical = parquet.FixedLenByteArrayType(DecimalSize(precision))
	}
	return parquet.Decimal(scale, precision, physical)
}

// DecimalSize returns the bytes of a decimal that is too wide for an INT64. Each digit needs log2(10)
// bits, and the sign needs one more.
func DecimalSize(precision int) int {
	return int(math.Ceil((float64(precision)*math.Log2(10) + 1) / 8))
}

// storedScale returns a column's digits after the seconds. A time of day has at least microseconds,
// and a timestamp at least milliseconds.
func storedScale(t *schema.Type) int {
	if t.Kind == schema.Time {
		return max(t.Scale, 6)
	}
	return max(t.Scale, 3)
}

func unitOf(t *schema.Type) parquet.TimeUnit {
	return map[int]parquet.TimeUnit{3: parquet.Millisecond, 6: parquet.Microsecond, 9: parquet.Nanosecond}[storedScale(t)]
}
