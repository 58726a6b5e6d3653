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
// The stage Merge adds the Move of each end, and subtracts that of each beginning. The sum is 0
// once every pair of keys has as many ends as beginnings. The stage has then seen all moves up to
// some version of the row, and none after it. A plain count would not do. If the foreign key goes
// from A to B to C, the end at A would cancel the beginning at C. The stage would emit the result
// for C, and the older result for B could still arrive and be emitted after it.
//
// The high 48 bits are a hash of both keys. The low 16 bits hold the number 1, so that the low bits
// of a sum count the open moves; see countMoves.
type Move int64

// AnyMove is a move without a hash. Up to plan version 2, every move has this form.
const AnyMove Move = 1

// MoveSize is the number of bytes that Move.Append adds.
const MoveSize = 8

// MoveBetween returns the move from one foreign key to another. A null key is nil.
func MoveBetween(from, to []byte) Move {
	// Tests turn this deliberate bug on, to check that they detect the flaw of a plain count.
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

// HasHash reports whether m has a hash, and so must be stored in full. For 0 and AnyMove, one flag
// bit is enough.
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
