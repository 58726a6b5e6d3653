package datafile

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"
)

// A mode says which metrics a column has. A positive mode is the length of its bounds.
const (
	noMetrics, onlyCounts = -1, 0
	defaultLength         = 16
	// fullLength limits the bounds that the table wants in full. A shortened bound is still right.
	fullLength = 4096
	// maxInferred is the number of columns that have metrics, unless the table sets a default mode.
	maxInferred = 100
)

func modeOf(leaf *Leaf, index int, properties map[string]string) int {
	const prefix = "write.metadata.metrics."
	mode := strings.ToLower(cmp.Or(properties[prefix+"column."+leaf.Path], properties[prefix+"default"]))
	switch {
	case leaf.ID == PathID, leaf.ID == PositionID:
		return fullLength // readers match a delete file with its data file by these bounds
	case leaf.Repeated, mode == "none", mode == "" && index >= maxInferred:
		return noMetrics
	case mode == "counts":
		return onlyCounts
	case mode == "full":
		return fullLength
	}
	length := defaultLength
	_, _ = fmt.Sscanf(mode, "truncate(%d)", &length) // any other mode means the default
	return min(max(length, 1), fullLength)
}

// metrics describes the values of one column, so that readers can skip the file.
type metrics struct {
	leaf        *Leaf
	mode        int
	nulls, nans int64
	// low and high are null until there is a value other than NaN.
	low, high parquet.Value
}

func (m *metrics) add(values []parquet.Value) {
	if m.mode == noMetrics {
		return
	}
	compare, low, high := m.leaf.comparison(), &m.low, &m.high
	for i := range values {
		switch v := &values[i]; {
		case v.IsNull():
			m.nulls++
		case m.leaf.Kind == parquet.Double && math.IsNaN(v.Double()),
			m.leaf.Kind == parquet.Float && math.IsNaN(float64(v.Float())):
			m.nans++
		case low.IsNull():
			low, high = v, v
		case compare(v, high) > 0:
			high = v
		case compare(v, low) < 0:
			low = v
		}
	}
	m.low, m.high = low.Clone(), high.Clone()
}

// comparison returns the order of the leaf's values in Iceberg. Copying them would be slow.
func (l *Leaf) comparison() func(a, b *parquet.Value) int {
	switch {
	case l.Kind == parquet.Int32:
		return func(a, b *parquet.Value) int { return cmp.Compare(a.Int32(), b.Int32()) }
	case l.Kind == parquet.Int64, l.Kind == parquet.Boolean:
		return func(a, b *parquet.Value) int { return cmp.Compare(a.Int64(), b.Int64()) }
	case l.Kind == parquet.Float:
		return func(a, b *parquet.Value) int { return compareFloats(float64(a.Float()), float64(b.Float())) }
	case l.Kind == parquet.Double:
		return func(a, b *parquet.Value) int { return compareFloats(a.Double(), b.Double()) }
	case l.isDecimal():
		return func(a, b *parquet.Value) int {
			x, y := a.ByteArray(), b.ByteArray()
			return cmp.Or(cmp.Compare(int8(x[0]), int8(y[0])), bytes.Compare(x, y))
		}
	}
	return func(a, b *parquet.Value) int { return bytes.Compare(a.ByteArray(), b.ByteArray()) }
}

// compareFloats puts -0 before 0.
func compareFloats(a, b float64) int {
	return cmp.Or(cmp.Compare(a, b), cmp.Compare(math.Copysign(1, a), math.Copysign(1, b)))
}

// bounds returns the serialized bounds. Each is nil if there is none.
func (m *metrics) bounds() (low, high []byte) {
	if m.mode == onlyCounts || m.low.IsNull() {
		return nil, nil
	}
	low, high = m.leaf.Serialize([]byte{}, m.low), m.leaf.Serialize([]byte{}, m.high)
	switch m.leaf.Type.(type) {
	case ice.UUIDType:
		// Java has compared UUIDs as signed numbers, and other readers compare their bytes.
		return nil, nil
	case ice.StringType:
		return textBelow(low, m.mode), textAbove(high, m.mode)
	case ice.BinaryType:
		return low[:min(len(low), m.mode)], bytesAbove(high, m.mode)
	}
	return low, high
}

// textBelow returns the first n characters of text.
func textBelow(text []byte, n int) []byte {
	end := 0
	for ; n > 0 && end < len(text); n-- {
		_, size := utf8.DecodeRune(text[end:])
		end += size
	}
	return text[:end]
}

// textAbove returns a text of at most n characters that is not less than text, or nil.
func textAbove(text []byte, n int) []byte {
	short := textBelow(text, n)
	if len(short) == len(text) {
		return text
	}
	for len(short) > 0 {
		last, size := utf8.DecodeLastRune(short)
		short = short[:len(short)-size]
		if utf8.ValidRune(last + 1) {
			return utf8.AppendRune(bytes.Clone(short), last+1)
		}
	}
	return nil
}

// bytesAbove returns at most n bytes that are not less than data, or nil.
func bytesAbove(data []byte, n int) []byte {
	if len(data) <= n {
		return data
	}
	for ; n > 0; n-- {
		if data[n-1] < math.MaxUint8 {
			return append(bytes.Clone(data[:n-1]), data[n-1]+1)
		}
	}
	return nil
}
