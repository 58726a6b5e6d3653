package top

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyindex"
)

// Changes below a busy list wait in memory. Those of one row cancel out there, and the others reach
// the tree in the order of their keys. They are stored before the list needs them, and at each barrier.
const (
	// These are the bounds of retracting.deferredLimit.
	leastDeferredBytes, maxDeferredBytes = 256 << 10, 4 << 20
	// A row counts deferredRowBytes and its texts.
	deferredRowBytes = 64
	// busyChanges is the number of changes below a cached list that go to its tree at once.
	busyChanges = 16
)

// recount is the effect of some changes on the number of equal rows. The removals come first, and do
// nothing once no row is left.
type recount struct{ removed, added uint64 }

// then returns the effect of c and a later recount.
func (c recount) then(later recount) recount {
	undone := min(c.added, later.removed)
	return recount{c.removed + later.removed - undone, c.added + later.added - undone}
}

// counter applies recounts to the entries of a tree.
type counter struct{ value []byte }

// apply returns the next value of the entry with a row. Either value is nil without such a row.
func (w *counter) apply(c recount, stored, text []byte) (_ []byte, err error) {
	var was recount
	if stored != nil {
		was.added, _, err = readCounted(stored)
	}
	count := was.then(c).added
	if err != nil || count == 0 {
		return nil, err
	}
	w.value = append(binary.AppendUvarint(w.value[:0], count), text...)
	return w.value, nil
}

// deferred has the changes that the tree of one list lacks.
type deferred struct {
	rows  []deferredRow
	index *keyindex.Index
	// memory has the keys and texts of rows. best is the index of the least key.
	memory []byte
	best   int
}

// deferredRow has offsets in deferred.memory. A short text is the end of its key.
type deferredRow struct {
	recount
	keyStart, keyEnd, textStart, textEnd int32
}

func newDeferred() *deferred {
	d := new(deferred)
	d.index = keyindex.New(func(i int) []byte { return d.key(d.rows[i]) })
	return d
}

func (d *deferred) key(r deferredRow) []byte { return d.memory[r.keyStart:r.keyEnd] }

// add notes a change, and returns the bytes that this takes.
func (d *deferred) add(key, text []byte, c recount) (size int) {
	i, place := d.index.Find(key)
	if i >= 0 {
		d.rows[i].recount = d.rows[i].then(c)
		return 0
	}

	start := len(d.memory)
	d.memory = append(d.memory, key...)
	if len(text) > identityBytes {
		d.memory = append(d.memory, text...)
	}
	end := len(d.memory)

	i = len(d.rows)
	d.rows = append(d.rows, deferredRow{c, int32(start), int32(start + len(key)), int32(end - len(text)), int32(end)})
	d.index.Set(place, i)
	if bytes.Compare(key, d.bestKey()) < 0 {
		d.best = i
	}
	return deferredRowBytes + end - start
}

func (d *deferred) bestKey() []byte { return d.key(d.rows[d.best]) }

// store applies the changes to the selected tree. d cannot be used afterwards.
func (d *deferred) store(tree *btree.Tree, w *counter) error {
	rows := slices.DeleteFunc(d.rows, func(r deferredRow) bool { return r.recount == recount{} })
	slices.SortFunc(rows, func(a, b deferredRow) int { return bytes.Compare(d.key(a), d.key(b)) })

	keys := make([][]byte, len(rows))
	for i, r := range rows {
		keys[i] = d.key(r)
	}
	return tree.Update(keys, func(i int, stored []byte) ([]byte, error) {
		return w.apply(rows[i].recount, stored, d.memory[rows[i].textStart:rows[i].textEnd])
	})
}

// countBelow is count for a row below the list.
func (h *retracting) countBelow(c recount) error {
	l := h.limit
	if l.changesBelow < busyChanges {
		l.changesBelow++
		_, err := h.add(h.tree, c)
		return err
	}

	if l.deferred == nil {
		l.deferred = newDeferred()
	}
	h.deferredBytes += l.deferred.add(h.key, h.text, c)
	return nil
}

// storeDeferred completes the tree of a list. It may select that tree.
func (h *retracting) storeDeferred(l *limit) error {
	d := l.deferred
	if d == nil {
		return nil
	}
	l.deferred, l.changesBelow = nil, 0
	return d.store(h.tree.SelectKey(l.group, l.list, nil), &h.counter)
}

func (h *retracting) storeAllDeferred() (err error) {
	for i := 0; i < len(h.limits) && h.deferredBytes > 0 && err == nil; i++ {
		err = h.storeDeferred(&h.limits[i])
	}
	h.deferredBytes = 0
	return err
}

// Barrier implements verb.Operator.
func (o tableOperator) Barrier(n record.CheckpointID, b *record.Batch) (more bool, err error) {
	if err := o.handler.storeAllDeferred(); err != nil {
		return false, err
	}
	return o.Operator.Barrier(n, b)
}
