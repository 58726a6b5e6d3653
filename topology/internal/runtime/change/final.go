package change

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
)

// A final change declares that a row will never be updated or deleted. The row stays part of the
// result, and a later row with the same key is a new one.
//
// It is encoded as an update from the row to itself, with finalMark before the new row. A reader
// that only calls Rows therefore stays correct, although it frees no state.
const finalMark = 2

// AppendFinal appends the final change of a row, which must not be nil.
func AppendFinal(dst, row []byte) []byte {
	return append(append(Append(dst, row, nil), finalMark), row...)
}

// PackFinal returns the final change of a row in the memory of b.
func PackFinal(b *record.Batch, row []byte) []byte {
	return AppendFinal(b.Alloc(Size(row, row))[:0], row)
}

// IsFinal reports whether a change is final. Rows returns its row twice.
func IsFinal(change []byte) bool {
	length, n := binary.Uvarint(change)
	// length is that of the old row plus one. There must be an old row, and finalMark must follow
	// it.
	return n > 0 && length > 0 && length <= uint64(len(change)-n) && change[n+int(length)-1] == finalMark
}

// final passes on that the result of a row is final.
func (l *lifted) final(b *record.Batch, r *record.Record, row []byte) error {
	result, err := l.row(b, r, row, true)
	if result.Value != nil {
		result.Value = PackFinal(b, result.Value)
		l.out = append(l.out, result)
	}
	return err
}
