package window

import (
	"bytes"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/verb"
)

// A window of a day that hops every minute merges 1,440 cells for each result. To make that
// cheaper, this file caches merged cells for runs of 8, 64, 512 and more consecutive panes of a
// key. Such a run is a block, and a window is then made of a few blocks. spec.go explains panes and
// cells.
//
// The tree of a key is the B+ tree in the state that has its sealed panes. Pane.Last is the number
// of the last window in which a pane counts.

// CellMerger is a Contents that can combine the cells of several sealed panes of a key into one cell,
// which its Merge then accepts in their place. newBlockCache tests for this interface. Other contents
// get no blocks, so their panes are merged one by one.
type CellMerger interface {
	// MergeCells adds src to dst, which it may overwrite. The caller owns the result.
	MergeCells(dst, src []byte) ([]byte, error)
}

const (
	// A block of the lowest level covers 1<<blockBits values of Pane.Last. A block of any other
	// level covers that many blocks of the level below.
	blockBits = 3
	// minBlocked is the number of panes in a tree from which its key gets blocks. With fewer, blocks
	// would take memory and save few merges.
	minBlocked = 32
	// The blocks of one operator in one subtask may take between these numbers of bytes.
	leastBlockBytes, mostBlockBytes = 1 << 20, 64 << 20
	// keyOverhead and blockOverhead estimate the memory besides the cells.
	keyOverhead, blockOverhead = 128, 64
	// pauseScans is how many times build declines to give a key blocks after the cache has exceeded
	// its limit. Without a pause, each closing window would scan a tree to build blocks that are
	// dropped again at once.
	pauseScans = 64
)

// blockID names a block. It has the panes for which Pane.Last>>shift equals index, so shift is 3
// for a block of 8 and 6 for a block of 64.
type blockID struct{ shift, index int64 }

// keyBlocks has the merged cell of each block that has panes.
type keyBlocks struct {
	cells map[blockID][]byte
	// closed is the last window that was emitted. All blocks begin after it.
	closed int64
	// last is the greatest Pane.Last of the panes.
	last  int64
	bytes int
}

// blockCache lets a window merge a logarithmic number of cells in place of all panes in the tree of
// its key. The cache is derived from the trees, so a checkpoint has no trace of it.
type blockCache struct {
	// merger is nil if the contents permit no blocks.
	merger CellMerger
	// topShift is the blockID.shift of the highest level.
	topShift int64
	byKey    map[string]*keyBlocks
	// bytes is the memory of all blocks, and limit its bound. pause counts the calls of build that
	// are still to be skipped since the limit was exceeded.
	bytes, limit, pause int
}

func newBlockCache(contents Contents, s Spec, trees verb.Table) *blockCache {
	b := &blockCache{topShift: blockBits, byKey: map[string]*keyBlocks{}}
	b.merger, _ = contents.(CellMerger)
	b.limit = int(tables.BufferLimit(trees, leastBlockBytes, mostBlockBytes))
	for s.Size/s.Every > 1<<(b.topShift+blockBits) {
		b.topShift += blockBits
	}
	return b
}

// firstBlocked returns the first window number at which a block begins after the given window.
// Panes that end earlier are merged one by one.
func firstBlocked(window int64) int64 { return (window>>blockBits + 1) << blockBits }

func (b *blockCache) resize(k *keyBlocks, by int) {
	k.bytes += by
	b.bytes += by
}

func (b *blockCache) forget(key []byte) {
	if k := b.byKey[string(key)]; k != nil {
		b.bytes -= k.bytes
		delete(b.byKey, string(key))
	}
}

// build gives blocks to a key whose window has closed, if the number of its panes justifies that.
func (b *blockCache) build(key []byte, tree *btree.Tree, window int64, panes int) error {
	if b.merger == nil || panes < minBlocked {
		return nil
	}
	if b.pause > 0 {
		b.pause--
		return nil
	}

	k := &keyBlocks{cells: map[blockID][]byte{}, closed: window, last: window}
	b.byKey[string(key)] = k
	b.resize(k, keyOverhead+len(key))
	var p Pane
	return tree.Scan(nil, func(e btree.Entry) (bool, error) {
		if !p.readSealedKey(e.Key) {
			return false, errCorrupt
		}
		err := b.add(key, p.Last, e.Value)
		// add sets b.pause if it has dropped the key's blocks for lack of memory, which ends the scan.
		return b.pause == 0, err
	})
}

// add merges a pane that enters the tree of a key into its block on each level. last is its
// Pane.Last. Blocks that begin at or before the last closed window are left out: their panes end
// one by one as windows close, and a pane cannot be taken out of a merged cell. If the cache exceeds
// its limit, the key loses all its blocks.
func (b *blockCache) add(key []byte, last int64, cell []byte) (err error) {
	k := b.byKey[string(key)]
	if k == nil {
		return nil
	}

	k.last = max(k.last, last)
	for shift := int64(blockBits); shift <= b.topShift && last>>shift > k.closed>>shift; shift += blockBits {
		id := blockID{shift, last >> shift}
		before, found := k.cells[id]
		if !found {
			k.cells[id] = bytes.Clone(cell)
			b.resize(k, blockOverhead)
		} else if k.cells[id], err = b.merger.MergeCells(before, cell); err != nil {
			return err
		}
		b.resize(k, cap(k.cells[id])-cap(before))
	}

	if b.bytes > b.limit {
		b.forget(key)
		b.pause = pauseScans
	}
	return nil
}

// advance returns the blocks of a key whose window closes, or nil. It drops those that begin with the window.
func (b *blockCache) advance(key []byte, window int64) *keyBlocks {
	k := b.byKey[string(key)]
	if k == nil {
		return nil
	}
	// The blocks are of no use if a window was skipped, or if no pane lies in a later block.
	if window != k.closed+1 || k.last < firstBlocked(window) {
		b.forget(key)
		return nil
	}

	k.closed = window
	for shift := int64(blockBits); shift <= b.topShift; shift += blockBits {
		id := blockID{shift, window >> shift}
		if cell, found := k.cells[id]; found {
			b.resize(k, -blockOverhead-cap(cell))
			delete(k.cells, id)
		}
	}
	return k
}

// each calls f with cells that together have all panes from firstBlocked on. At each position it
// takes the largest block that begins there.
func (b *blockCache) each(k *keyBlocks, f func(cell []byte) error) error {
	shift := int64(blockBits)
	for from := firstBlocked(k.closed); from <= k.last; from += 1 << shift {
		for shift < b.topShift && from%(1<<(shift+blockBits)) == 0 {
			shift += blockBits
		}
		if cell, found := k.cells[blockID{shift, from >> shift}]; found {
			if err := f(cell); err != nil {
				return err
			}
		}
	}
	return nil
}
