package change

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// Package fuse runs consecutive maps in one loop. The methods in this file let it do that over a
// table: it takes the maps out of their wrappers, and applies all of them to the old and the new
// row of each change.

// RowOperator returns the wrapped operator, which works on single rows. It returns nil, which
// prevents fusing, for an operator from LiftExcused: when an old row fails, that one must run a
// second operator to find the result to delete.
func (l *lifted) RowOperator() verb.Operator {
	if l.excused != nil {
		return nil
	}
	return l.Operator
}

// MapChange applies f to both rows of a change, and returns the new change. A final change stays
// final. Any other change gives nil if the two results are equal. The result is also nil if f
// returns nil for a row, or if the change is corrupt. After nil, the caller passes the change
// through the steps one by one, which drop it or report its error.
func (*lifted) MapChange(b *record.Batch, change []byte, f func(row []byte) []byte) []byte {
	before, after, err := Rows(change)
	if err != nil {
		return nil
	}

	if before != nil {
		if before = f(before); before == nil {
			return nil
		}
	}
	if IsFinal(change) {
		return PackFinal(b, before)
	}
	if after != nil {
		if after = f(after); after == nil {
			return nil
		}
	}

	if Same(before, after) {
		return nil
	}
	return Pack(b, before, after)
}
