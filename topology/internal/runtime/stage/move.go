package stage

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/internal/testhook/planted"
)

// merge.go explains why the stage Merge must know whether a change of a foreign key is complete.
// The old key's owner reports an end, and the new key's owner a beginning.

// Move identifies a change from one foreign key to another. It is 0 for any other change.
//
// The stage Merge adds the Move of each end, and subtracts that of each beginning. The sum is 0 once
// every pair of keys has as many ends as beginnings. The stage has then seen all moves up to some
// version of the row, and none after it. In a plain count, the end of one move would cancel the
// beginning of a later one, and the versions between them would follow the later version.
//
// The high 48 bits are a hash of both keys. The low 16 bits are 1, so that a sum also has a count.
type Move int64

// AnyMove is a move without a hash. Up to plan version 2, all moves are.
const AnyMove Move = 1

// MoveSize is the number of bytes that Move.Append adds.
const MoveSize = 8

// MoveBetween returns the move from one foreign key to another. A null key is nil.
func MoveBetween(from, to []byte) Move {
	if planted.Is(planted.CountMoves) {
		return AnyMove
	}

	var pair [16]byte
	for i, key := range [...][]byte{from, to} {
		if key != nil {
			binary.BigEndian.PutUint64(pair[8*i:], xxhash.Sum64(key))
		}
	}
	return Move(xxhash.Sum64(pair[:])<<16) | AnyMove
}

// HasHash reports whether a flag is not enough to store m.
func (m Move) HasHash() bool { return m != 0 && m != AnyMove }

// Append appends the stored form of m.
func (m Move) Append(dst []byte) []byte { return binary.BigEndian.AppendUint64(dst, uint64(m)) }

// CutMove reads what Move.Append has written at the start of b.
func CutMove(b []byte) (m Move, rest []byte, ok bool) {
	if len(b) < MoveSize {
		return 0, nil, false
	}
	return Move(binary.BigEndian.Uint64(b)), b[MoveSize:], true
}

// countMoves returns the number of ends minus the number of beginnings in a sum of moves.
func countMoves(sum int64) int16 { return int16(sum) }
