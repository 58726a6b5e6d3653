package top

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

// Over a stream, a row that has dropped out of a list never returns, so only the best rows are
// stored. Each key, or each pane of a window, has a tree of those rows and a small entry called its
// cell. The cell remembers the best rank that was discarded, its cutoff, so that most records are
// refused without reading the tree.
//
// The embedded type places has the rules of a list. Its field n is top.n, and shared is true if tied
// rows share a place, so that a list can have more than n rows. After restart, its method admits is
// called for each row, best first, and reports whether that row still belongs to the list.

// A cell has the number of rows in its tree and the number of rows that enter has ever offered to
// it, each as a big-endian uint64. The cutoff follows: the first bytes of the best key that was
// discarded, padded with zeros. The cutoff is valid only if the two numbers differ, which shows that
// a row was discarded.
const (
	addedAt, cutoffAt = 8, 16
	cutoffSize        = 48
	cellSize          = cutoffAt + cutoffSize
)

func renderCell(dst, cell []byte) ([]byte, error) {
	if len(cell) != cellSize {
		return nil, errCorrupt
	}
	return fmt.Appendf(dst, `{"rows":%d}`, binary.BigEndian.Uint64(cell)), nil
}

// lists keeps the best rows of the panes of a stream. It implements window.Contents.
type lists struct {
	*ranking
	// slack is the number of rows beyond n that a tree may have before it is cut back to n. It is n
	// for a list that closes, so that one scan of the tree cuts many rows. It is 0 for a list that
	// emits each change, which must know at once whether a row has entered.
	slack int
	// call, key and value are those of the last Read. key is the row's key in the tree, which is
	// built in stages: l.Read sets it to the rank, l.passes appends the due time and the origin, and
	// l.enter appends a sequence number. admitted tells whether l.enter stored the row.
	call       *keyed.Call
	key, value []byte
	admitted   bool
	// cutFrom, if not empty, is the first key of the rows that l.cut has excluded from the list, and
	// that l.removeCut has yet to delete.
	cutFrom []byte
	// best has the best rows of the merged panes, in order.
	best []btree.Entry
	// merging holds the bytes of best. The others are scratch memory.
	merging, text, scratch []byte
}

// EmptySize implements window.Contents.
func (*lists) EmptySize() int { return cellSize }

// Read implements window.Contents.
func (l *lists) Read(c *keyed.Call, r *record.Record) (err error) {
	if err := l.values.CheckFinite(r.Value); err != nil {
		return err
	}
	l.key, err = l.appendRank(l.key[:0], r)
	l.call, l.value = c, r.Value
	return err
}

// passes reports whether the row of the last Read may enter a list with the given cutoff, which is
// nil if no row was removed. The rank alone is enough to refuse most rows. For any other row, it
// appends the due time and the origin to l.key, to order equal ranks, and compares again.
func (l *lists) passes(cutoff []byte) bool {
	beyond := func() bool { return cutoff != nil && bytes.Compare(l.key[:min(len(l.key), cutoffSize)], cutoff) > 0 }
	if beyond() {
		return false
	}
	l.scratch = l.call.Origin(l.scratch[:0])
	l.key = btree.AppendTerminated(record.AppendTime(l.key, l.call.Time), l.scratch)
	return !beyond()
}

func (l *lists) treeOf(p *window.Pane) *btree.Tree {
	l.scratch = p.AppendName(l.scratch[:0])
	return l.tree.SelectKey(p.Group, p.Key, l.scratch)
}

// Add implements window.Contents.
func (l *lists) Add(p *window.Pane, cell []byte) ([]byte, error) {
	if len(cell) != cellSize {
		return nil, errCorrupt
	}
	if !l.qualifies(cell) {
		return nil, nil
	}
	return nil, l.enter(p, cell)
}

// qualifies reports whether the row of the last Read passes the cutoff in a cell. Without ties, it
// also counts a row in the statistic notice.TopCut if the list is full, because either the new row
// or the one that it displaces is then left out.
func (l *lists) qualifies(cell []byte) bool {
	count, added := binary.BigEndian.Uint64(cell), binary.BigEndian.Uint64(cell[addedAt:])
	if added >= uint64(l.n) && !l.shared {
		l.ctx.Notices.Add(notice.TopCut, 1)
	}
	var cutoff []byte
	if count != added {
		cutoff = cell[cutoffAt:]
	}
	return l.passes(cutoff)
}

// enter offers a row that qualifies to the tree of a pane.
func (l *lists) enter(p *window.Pane, cell []byte) error {
	count, added := binary.BigEndian.Uint64(cell), binary.BigEndian.Uint64(cell[addedAt:])
	l.admitted = true
	// Two records without event time may have the same rank, time and origin. The sequence number
	// keeps the second from overwriting the first in the tree.
	l.key = binary.BigEndian.AppendUint64(l.key, added)
	count, err := l.insert(l.treeOf(p), count, cell[cutoffAt:])
	binary.BigEndian.PutUint64(cell, count)
	binary.BigEndian.PutUint64(cell[addedAt:], added+1)
	return err
}

// insert adds the row to a tree with count rows, and returns the new number of rows. A full list
// without slack and ties first loses its worst row, which may be the new one. Any other list takes
// the row, and is cut if it then has more than n plus slack rows.
func (l *lists) insert(tree *btree.Tree, count uint64, cutoff []byte) (_ uint64, err error) {
	if l.slack == 0 && count == uint64(l.n) && !l.shared {
		l.admitted, err = l.displace(tree, cutoff)
		if err != nil || !l.admitted {
			return count, err
		}
		count--
	}
	if l.text, err = l.values.AppendJSON(l.text[:0], l.value); err != nil {
		return 0, step.Fatal(err)
	}
	if err := tree.Put(btree.Entry{Key: l.key, Value: l.text}); err != nil || count < uint64(l.n+l.slack) {
		return count + 1, err
	}
	return l.cut(tree, cutoff)
}

// displace removes the last row of a full list if the new row is better, and reports whether it is.
// The row that loses becomes the cutoff. A list thus never has more than n rows, not even for a
// moment, which could split a node of its tree.
func (l *lists) displace(tree *btree.Tree, cutoff []byte) (better bool, err error) {
	last, err := tree.LastKey()
	switch {
	case err != nil || last == nil:
		return false, cmp.Or(err, errCorrupt)
	case bytes.Compare(l.key, last) > 0:
		clear(cutoff[copy(cutoff, l.key):])
		return false, nil
	}
	clear(cutoff[copy(cutoff, last):])
	l.scratch = append(l.scratch[:0], last...)
	return true, tree.DeleteRange(l.scratch, nil)
}

// cut removes the rows beyond the list, updates the cutoff, and returns the number of rows that
// remain. A list with l.byBytes can be so large that its listing omits the text of some rows
// (omitted.go). Emitting its change may then have to read the cut rows from the tree, so they stay
// there, and the handler calls removeCut afterwards.
func (l *lists) cut(tree *btree.Tree, cutoff []byte) (count uint64, err error) {
	l.restart()
	err = tree.Scan(nil, func(e btree.Entry) (bool, error) {
		admitted := l.admits(e.Key, e.Value)
		if !admitted {
			l.cutFrom = append(l.cutFrom[:0], e.Key...)
			clear(cutoff[copy(cutoff, e.Key):])
		}
		return admitted, nil
	})
	if err == nil && !l.byBytes {
		err = l.removeCut()
	}
	return uint64(l.rows), err
}

// removeCut deletes the rows from l.cutFrom on, in the tree that l.tree has selected.
func (l *lists) removeCut() error {
	from := l.cutFrom
	if len(from) == 0 {
		return nil
	}
	l.cutFrom = from[:0]
	return l.tree.DeleteRange(from, nil)
}

// Seal implements window.Contents.
func (*lists) Seal(*window.Pane, []byte) error { return nil }

// Move implements window.Contents. It moves the rows of one pane to another, and cuts the combined
// list if that has more than n rows. notice.TopCut counts at most n of the moved rows, because
// qualifies has counted those beyond n when they arrived.
//
// The pane to is the running total of a cumulative window. No record is added to it directly, so
// its cutoff is never tested, and Move need not update the second number of its cell.
func (l *lists) Move(to *window.Pane, cell []byte, from *window.Pane, fromCell []byte) ([]byte, error) {
	if len(cell) != cellSize || len(fromCell) != cellSize {
		return nil, errCorrupt
	}
	moved, err := l.tree.Move(to.Group, to.Key, from.AppendName(nil), to.AppendName(nil))
	before := binary.BigEndian.Uint64(cell)
	count := before + uint64(moved)
	if err == nil && count > uint64(l.n) {
		count, err = l.cut(l.treeOf(to), cell[cutoffAt:])
		if !l.shared {
			l.ctx.Notices.Add(notice.TopCut, int64(before)+int64(min(moved, l.n)-l.n))
		}
	}
	binary.BigEndian.PutUint64(cell, count)
	return nil, err
}

// Merge implements window.Contents. It merges the list of a pane into l.best. Without ties, it
// stops reading at the first row that is worse than all of a full l.best.
func (l *lists) Merge(p *window.Pane, cell []byte) error {
	before := len(l.best)
	l.countMergeCut(cell)
	l.restart()
	err := l.treeOf(p).Scan(nil, func(e btree.Entry) (bool, error) {
		if !l.admits(e.Key, e.Value) || !l.shared && before == l.n && bytes.Compare(e.Key, l.best[before-1].Key) > 0 {
			return false, nil
		}
		l.best = append(l.best, btree.Entry{Key: l.keep(e.Key), Value: l.keep(e.Value)})
		return true, nil
	})
	if before > 0 && len(l.best) > before {
		slices.SortFunc(l.best, func(a, b btree.Entry) int { return bytes.Compare(a.Key, b.Key) })
		l.restart()
		l.best = slices.DeleteFunc(l.best, func(e btree.Entry) bool { return !l.admits(e.Key, e.Value) })
	}
	return err
}

// countMergeCut counts the rows that are left out when the list of a pane joins those merged so far.
func (l *lists) countMergeCut(cell []byte) {
	if len(l.best) == 0 || len(cell) != cellSize || l.shared {
		return
	}
	if cut := len(l.best) + int(min(binary.BigEndian.Uint64(cell), uint64(l.n))) - l.n; cut > 0 {
		l.ctx.Notices.Add(notice.TopCut, int64(cut))
	}
}

// keep returns a copy of b that is valid until reset.
func (l *lists) keep(b []byte) []byte {
	const keepBytes = 64 << 10
	if len(b) > cap(l.merging)-len(l.merging) {
		l.merging = make([]byte, 0, max(len(b), keepBytes))
	}
	l.merging = append(l.merging, b...)
	return slices.Clip(l.merging[len(l.merging)-len(b):])
}

// listMerged makes the rows of the merged panes the next result.
func (l *lists) listMerged() error {
	if len(l.best) == 0 {
		return errCorrupt
	}
	l.beginList()
	for _, e := range l.best {
		l.addToList(e.Key, e.Value)
	}
	l.reset()
	return l.overflow()
}

// Result implements window.Contents.
func (l *lists) Result(c *keyed.Call, start, end int64) ([]byte, error) {
	if err := l.listMerged(); err != nil {
		return nil, err
	}
	if l.until != nil {
		return l.result(c)
	}
	return l.result(c, row.OfInt(start), row.OfInt(end))
}

func (l *lists) reset() { l.best, l.merging = slices.Delete(l.best, 0, len(l.best)), l.merging[:0] }

// Drop implements window.Contents.
func (l *lists) Drop(p *window.Pane, _ []byte) error { return l.treeOf(p).DeleteRange(nil, nil) }
