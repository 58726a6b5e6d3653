package over

import (
	"math"
	"math/bits"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
)

// When a record leaves a sliding frame, a sum can subtract its value, but max cannot. Reading the
// whole frame for each record would be slow. This file stores the aggregates of aligned blocks of
// 2, 4, 8 and more values, and puts a result together from a few of them. An accumulator is the
// intermediate state of an aggregate; see package accumulate.

// blocks tracks an aggregate that cannot retract, such as max, over a sliding frame.
//
// The items are the arguments that are not null. Entry n of level k is the accumulator of the 2^k
// items from n on, where 2^k divides n. It exists exactly while the frame has all those items. An
// item therefore costs one block on average, and a result merges at most two blocks of each level.
type blocks struct {
	*frame
	accumulators *accumulate.Accumulators
	argument     [1]row.Value
	payload      []byte
	// admitted is the accumulator that admit has merged in the current keyed.Call, or empty. It has
	// the items before admittedEnd, so that result need not merge those again.
	admitted    []byte
	admittedEnd int64
}

// add appends an item, and stores each block that ends with it.
func (b *blocks) add(c *keyed.Call, at place, v row.Value) error {
	if v.IsNull() {
		return nil
	}
	b.payload = appendValue(b.payload[:0], v)
	err := b.enter(c, at.position, b.payload)
	for level := 1; err == nil && level <= highestLevel(b.end, b.len()); level++ {
		var acc []byte
		start := b.end - 1<<level
		if acc, err = b.merge(c, b.accumulators.Empty(), start, level-1); err == nil {
			err = b.put(c, level, start, acc)
		}
	}
	return err
}

// highestLevel returns the level of the largest block that starts or ends at n and has at most size items.
func highestLevel(n, size int64) int {
	return min(bits.TrailingZeros64(uint64(n)), bits.Len64(uint64(size))-1)
}

// merge adds to acc the items from number n to the end of the frame. It uses no block of a level
// above highest.
func (b *blocks) merge(c *keyed.Call, acc []byte, n int64, highest int) (_ []byte, err error) {
	for n < b.end && err == nil {
		level := min(highestLevel(n, b.end-n), highest)
		acc, err = b.include(c, acc, level, n)
		n += 1 << level
	}
	return acc, err
}

// include adds entry n of a level to acc. That entry is a single item at level 0, and else a block.
func (b *blocks) include(c *keyed.Call, acc []byte, level int, n int64) ([]byte, error) {
	if level > 0 {
		block, err := b.get(c, level, n)
		if err != nil {
			return nil, err
		}
		return b.accumulators.Merge(acc, block)
	}
	_, payload, err := b.at(c, n)
	if err == nil {
		b.argument[0], err = readValue(payload)
	}
	if err != nil {
		return nil, err
	}
	return b.accumulators.Add(acc, b.argument[:], nil)
}

// evict deletes the blocks that begin with the first item, which is about to leave the frame.
func (b *blocks) evict(c *keyed.Call, _ []byte) (err error) {
	for level := highestLevel(b.first, b.len()); level > 0 && err == nil; level-- {
		err = b.delete(c, level, b.first)
	}
	return err
}

func (b *blocks) result(c *keyed.Call, into []row.Value) error {
	acc, n := b.admitted, b.admittedEnd
	if len(acc) == 0 {
		acc, n = b.accumulators.Empty(), b.first
	}
	b.reset() // merge may change acc in place
	acc, err := b.merge(c, acc, n, math.MaxInt)
	if err != nil {
		return err
	}
	return b.accumulators.Results(acc, into)
}
