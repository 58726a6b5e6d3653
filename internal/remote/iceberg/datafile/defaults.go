package datafile

import (
	"encoding/hex"
	"fmt"
	"math"
	"strconv"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"
)

// Default returns the value of a column's default, which is given as the table's metadata has it.
// The result is null if there is none, if the type is nested, or if the value is not exact.
func Default(t ice.Type, given any) parquet.Value {
	node := primitiveNode(t)
	if node == nil || given == nil {
		return parquet.Value{}
	}
	leaf := Leaf{NestedField: ice.NestedField{Type: t}, Kind: node.Type().Kind(), Size: node.Type().Length()}
	serialized, ok := serializeDefault(t, given)
	switch {
	case !ok:
		return parquet.Value{}
	case leaf.isDecimal():
		return leaf.FromUnscaled(parquet.ByteArrayValue(serialized))
	}
	return leaf.Kind.Value(serialized)
}

// serializeDefault returns a value in the form that Iceberg has for bounds.
func serializeDefault(t ice.Type, given any) (_ []byte, ok bool) {
	text := fmt.Sprint(given)
	number, isNumber := given.(float64)
	if isNumber {
		text = strconv.FormatFloat(number, 'f', -1, 64)
	}
	switch t := t.(type) {
	case ice.Int64Type:
		if math.Abs(number) >= 1<<53 { // the library has decoded it as a float
			return nil, false
		}
	case ice.BinaryType:
		raw, err := hex.DecodeString(text)
		return raw, err == nil
	case ice.FixedType:
		raw, err := hex.DecodeString(text)
		return raw, err == nil && len(raw) == t.Len()
	}
	literal, err := ice.StringLiteral(text).To(t)
	if err != nil {
		return nil, false
	}
	serialized, err := literal.MarshalBinary()
	return serialized, err == nil
}
