// Package change encodes the changes of a table, which travel in the values of records.
//
// A change is the length of the old row plus one (uvarint, 0 if there is none), the old row, and, if
// there is a new row, the byte 1 and that row. See AppendFinal for the change that makes a row final.
//
// The package also lifts operators: it wraps a stateless operator that was written for single rows,
// such as a filter, so that it works on changes (lift.go). The readers of a step are the steps that
// get its results. A mark is an internal header that tells them more about a change.
package change

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/weirstream/weir/topology/step"
)

// Append appends the change from the row before to the row after. Either may be nil.
func Append(dst, before, after []byte) []byte {
	if before == nil {
		dst = append(dst, 0)
	} else {
		dst = append(binary.AppendUvarint(dst, uint64(len(before))+1), before...)
	}
	if after != nil {
		dst = append(append(dst, 1), after...)
	}
	return dst
}

// Size returns the most bytes that Append adds.
func Size(before, after []byte) int { return binary.MaxVarintLen32 + len(before) + 1 + len(after) }

var errCorrupt = errors.New("a change of a table is corrupt")

// Rows returns the old and the new row of a change, as slices that share its memory. A corrupt change
// gives an error that is marked by step.Fatal.
func Rows(change []byte) (before, after []byte, err error) {
	length, n := binary.Uvarint(change)
	if n <= 0 || length > uint64(len(change)-n)+1 {
		return nil, nil, step.Fatal(errCorrupt)
	}
	if length > 0 {
		end := n + int(length) - 1
		before, n = change[n:end:end], end
	}
	if n < len(change) {
		after = change[n+1:]
	}
	return before, after, nil
}

// Same reports whether two rows are equal. An empty row differs from no row.
func Same(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

// EachRow returns a function that applies convert to the old and the new row of a change, where
// present, and returns the converted change. A final change stays final.
func EachRow(convert func(row []byte) ([]byte, error)) func(change []byte) ([]byte, error) {
	return func(change []byte) ([]byte, error) {
		before, after, err := Rows(change)
		if err == nil && before != nil {
			before, err = convert(before)
		}
		if err == nil && IsFinal(change) {
			return AppendFinal(nil, before), nil
		}
		if err == nil && after != nil {
			after, err = convert(after)
		}
		return Append(nil, before, after), err
	}
}
