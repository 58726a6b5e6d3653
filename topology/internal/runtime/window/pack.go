package window

import (
	"encoding/binary"
	"math"

	"github.com/weirstream/weir/topology/verb"
)

// Hopping windows overlap, so a key has many panes at once. A pane is the records that count in the
// same windows, and its cell is their small partial result. To save reads and writes, the panes of
// a key share one entry of the state, the pack. This file has its bytes, and packed.go uses them.

// pack is the entry with the panes of one key. A pane is identified by First and Last, the numbers
// of the first and the last window in which it counts.
//
// Panes that do not fit into the pack are stored outside it: an open one in the state table
// cellsTable, and a sealed one in the key's B+ tree in sealedTable. The pack is in sealedTable too,
// under the record key and an empty suffix. The nodes of the trees never have an empty suffix.
//
// The header has three window numbers; see cellsUntil, treeUntil and sealedUntil. The panes follow
// in descending order of First and Last, so a record finds its pane near the start. Each has First
// (8 bytes), Last - First (2), the length of its cell (4) and the cell. All numbers are big-endian.
type pack []byte

const (
	packHeader = 3 * numberSize
	paneHeader = numberSize + 2 + 4
)

// isPack reports whether an entry of sealedTable is a pack.
func isPack(key []byte) bool {
	_, suffix, ok := verb.SplitKey(key)
	return ok && len(suffix) == 0
}

// cellsUntil returns the greatest First of the key's panes that went to cellsTable. A pane with a
// greater First need not be searched there.
func (k pack) cellsUntil() int64 { return int64(binary.BigEndian.Uint64(k)) }

// treeUntil returns the greatest Last of the key's panes outside the pack. A later window need not
// read the tree.
func (k pack) treeUntil() int64 { return int64(binary.BigEndian.Uint64(k[numberSize:])) }

// sealedUntil returns the greatest First of the panes that were sealed in the pack.
func (k pack) sealedUntil() int64 { return int64(binary.BigEndian.Uint64(k[2*numberSize:])) }

func (k pack) setSealedUntil(window int64) {
	binary.BigEndian.PutUint64(k[2*numberSize:], uint64(window))
}

// noWindow is in the header until a pane is sealed or leaves the pack.
const noWindow = math.MinInt64

func (k pack) setHeader(cellsUntil, treeUntil int64) {
	binary.BigEndian.PutUint64(k, uint64(cellsUntil))
	binary.BigEndian.PutUint64(k[numberSize:], uint64(treeUntil))
}

// pane returns the windows of the pane at an offset, and the offset of its end. That offset is
// beyond the pack if the pane is cut short. The comment of pack gives the layout.
func (k pack) pane(at int) (first, last int64, end int) {
	if len(k)-at < paneHeader {
		return 0, 0, math.MaxInt
	}
	h := k[at : at+paneHeader]
	first = int64(binary.BigEndian.Uint64(h))
	return first, first + int64(binary.BigEndian.Uint16(h[8:])), at + paneHeader + int(binary.BigEndian.Uint32(h[10:]))
}

// find returns the offsets of a pane. If the pane is absent, both are the offset where it belongs.
func (k pack) find(p *Pane) (from, to int, err error) {
	if len(k) < packHeader {
		return 0, 0, errCorrupt
	}
	for from = packHeader; from < len(k); {
		first, last, end := k.pane(from)
		switch {
		case end > len(k):
			return 0, 0, errCorrupt
		case first == p.First && last == p.Last:
			return from, end, nil
		// The panes descend, so p would have come before this one.
		case first < p.First || first == p.First && last < p.Last:
			return from, from, nil
		}
		from = end
	}
	return from, from, nil
}

// each calls f for each pane, of which only First and Last are set.
func (k pack) each(f func(p *Pane, cell []byte) error) error {
	if len(k) < packHeader {
		return errCorrupt
	}
	var p Pane
	var end int
	for at := packHeader; at < len(k); at = end {
		p.First, p.Last, end = k.pane(at)
		if end > len(k) {
			return errCorrupt
		}
		if err := f(&p, k[at+paneHeader:end:end]); err != nil {
			return err
		}
	}
	return nil
}

func appendPaneHeader(dst []byte, p *Pane, cellSize int) []byte {
	dst = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(dst, uint64(p.First)), uint16(p.Last-p.First))
	return binary.BigEndian.AppendUint32(dst, uint32(cellSize))
}

// rewrite returns a copy of the pack in which each cell was converted by the given function.
func (k pack) rewrite(rewrite func(dst, cell []byte) ([]byte, error)) ([]byte, error) {
	out := append([]byte(nil), k[:min(len(k), packHeader)]...)
	err := k.each(func(p *Pane, cell []byte) error {
		cell, err := rewrite(nil, cell)
		out = append(appendPaneHeader(out, p, len(cell)), cell...)
		return err
	})
	return out, err
}
