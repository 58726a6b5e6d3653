package latest

import (
	"bytes"
	"encoding/binary"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
)

// Equal rows of a key are stored once, with a count of the copies. This file encodes such a counted
// row as a value in the key's B+ tree of rows; see rows.go.

// rowInKey begins the short form of a counted row. The usual value in the tree is the number of
// equal rows (uvarint), which is never 0, followed by the row. If the key of the entry ends with
// the row, the row is not stored again. The value is then rowInKey, the number, and the length of
// the row (uvarint). Checkpoints have this form from plan version 2 on; see
// docs/internals/formats.md.
const rowInKey = 0

// AppendCounted appends the value for count equal rows with the given key.
func AppendCounted(dst, key, row []byte, count uint64) []byte {
	if !bytes.HasSuffix(key, row) {
		return append(binary.AppendUvarint(dst, count), row...)
	}
	dst = binary.AppendUvarint(append(dst, rowInKey), count)
	return binary.AppendUvarint(dst, uint64(len(row)))
}

// ReadCounted reads what AppendCounted wrote. The row is a view into the key or the value of e.
func ReadCounted(e btree.Entry) (count uint64, row []byte, err error) {
	value, inKey := bytes.CutPrefix(e.Value, []byte{rowInKey})
	count, n := binary.Uvarint(value)
	if n <= 0 || count == 0 {
		return 0, nil, errCorrupt
	}
	if !inKey {
		return count, value[n:], nil
	}

	size, m := binary.Uvarint(value[n:])
	if m <= 0 || n+m != len(value) || size > uint64(len(e.Key)) {
		return 0, nil, errCorrupt
	}
	return count, e.Key[len(e.Key)-int(size):], nil
}
