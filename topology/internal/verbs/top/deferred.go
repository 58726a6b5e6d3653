package top

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/keyindex"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/step"
)

// A top 10 over a table of a million rows must store them all, but most changes concern rows far
// below the tenth, and change no result. Once a list has had many such changes, it is busy, and
// further ones are deferred: they wait in memory. The insertion and the deletion of one row cancel
// out there. Only the remaining changes become JSON, and reach the tree in the order of their keys.
// They are stored before the list needs them, and at each barrier.
//
// A row is "below the list" if it ranks worse than the list's last row. Its key in the tree is then
// greater, because the best rows sort first.
const (
	// These are the bounds of retracting.deferredLimit.
	leastDeferredBytes, maxDeferredBytes = 256 << 10, 4 << 20
	// deferredRowBytes is the memory that a deferred row takes besides its rank and its value.
	deferredRowBytes = 64
	// busyChanges is the number of changes below a list that go to its tree at once, before the
	// list counts as busy. limits.go tells where a list ends.
	busyChanges = 16
)

// recount is the effect of some changes on one entry of the tree, which stores equal rows once, with
// their number. The removals apply first, and cannot take that number below 0.
type recount struct{ removed, added uint64 }

// then returns the effect of c and a later recount.
func (c recount) then(later recount) recount {
	undone := min(c.added, later.removed)
	return recount{c.removed + later.removed - undone, c.added + later.added - undone}
}

// plus returns the net effect of two recounts whose order is unknown.
func (c recount) plus(other recount) recount {
	return recount{added: c.added + other.added}.then(recount{removed: c.removed + other.removed})
}

// counter applies recounts to the entries of a tree.
type counter struct{ value []byte }

// apply returns the value of a tree's entry after the recount c, or nil if no row remains. text is
// the row as JSON. stored.Value is nil if the tree lacks the row.
func (w *counter) apply(c recount, stored btree.Entry, text []byte) (_ []byte, err error) {
	var was recount
	if stored.Value != nil {
		was.added, _, err = latest.ReadCounted(stored)
	}
	count := was.then(c).added
	if err != nil || count == 0 {
		return nil, err
	}
	w.value = latest.AppendCounted(w.value[:0], stored.Key, text, count)
	return w.value, nil
}

// deferred has the changes that the tree of one list lacks.
type deferred struct {
	rows  []deferredRow
	index *keyindex.Index
	// memory has the ranks and the values of rows.
	memory []byte
	// best is a lower bound for the keys that these rows have in the tree. While even that key
	// ranks worse than the list's last row, the list can be read without them.
	best []byte
}

// deferredRow has offsets in deferred.memory, where its value follows its rank.
type deferredRow struct {
	recount
	start, rankEnd, end int32
}

func newDeferred() *deferred {
	d := new(deferred)
	d.index = keyindex.New(func(i int) []byte { return d.value(d.rows[i]) })
	return d
}

func (d *deferred) rank(r deferredRow) []byte  { return d.memory[r.start:r.rankEnd] }
func (d *deferred) value(r deferredRow) []byte { return d.memory[r.rankEnd:r.end] }

// add notes a change of the row with the given value, and returns the bytes that this takes. key is
// the row's key in the tree, or only its rank, which is the first rankSize bytes.
func (d *deferred) add(key []byte, rankSize int, value []byte, c recount) (size int) {
	i, place := d.index.Find(value)
	if i >= 0 {
		d.rows[i].recount = d.rows[i].then(c)
		return 0
	}
	if d.best == nil || bytes.Compare(key, d.best) < 0 {
		d.best = append(d.best[:0], key...)
	}

	start := len(d.memory)
	d.memory = append(append(d.memory, key[:rankSize]...), value...)
	d.rows = append(d.rows, deferredRow{c, int32(start), int32(start + rankSize), int32(len(d.memory))})
	d.index.Set(place, len(d.rows)-1)
	return deferredRowBytes + rankSize + len(value)
}

// store applies the changes to the selected tree in the order of their ranks. part collects about
// leastDeferredBytes of them at a time, to limit the memory for their JSON. Rows of one rank stay in
// one part, because only their JSON decides their order and whether they are equal. d cannot be used
// afterwards.
func (d *deferred) store(tree *btree.Tree, values *keyed.Writer, part *treeChanges) error {
	rows := slices.DeleteFunc(d.rows, func(r deferredRow) bool { return r.recount == recount{} })
	slices.SortFunc(rows, func(a, b deferredRow) int { return bytes.Compare(d.rank(a), d.rank(b)) })

	for i, r := range rows {
		if err := part.add(d.rank(r), d.value(r), r.recount, values); err != nil {
			return step.Fatal(err)
		}
		if i+1 < len(rows) && (len(part.memory) < leastDeferredBytes || bytes.Equal(d.rank(r), d.rank(rows[i+1]))) {
			continue
		}
		if err := part.store(tree); err != nil {
			return err
		}
	}
	return nil
}

// treeChanges has some deferred changes in the form of the tree.
type treeChanges struct {
	rows []treeChange
	// memory has the keys and the texts of rows. If append moves it, the slices in rows still point to
	// the old array, and so stay valid.
	memory []byte
	// These are scratch memory.
	keys    [][]byte
	counter counter
}

type treeChange struct {
	recount
	key, text []byte
}

func (t *treeChanges) add(rank, value []byte, c recount, values *keyed.Writer) (err error) {
	start := len(t.memory)
	if t.memory, err = values.AppendJSON(t.memory, value); err != nil {
		return err
	}

	text := t.memory[start:]
	t.memory = appendIdentity(append(t.memory, rank...), text)
	t.rows = append(t.rows, treeChange{c, t.memory[start+len(text):], text})
	return nil
}

// store applies the changes to the selected tree, and forgets them.
func (t *treeChanges) store(tree *btree.Tree) error {
	slices.SortFunc(t.rows, func(a, b treeChange) int { return bytes.Compare(a.key, b.key) })

	rows, keys := t.rows[:0], t.keys[:0]
	for _, r := range t.rows {
		// Two different input values can have the same JSON text, and so the same key.
		if last := len(rows) - 1; last >= 0 && bytes.Equal(keys[last], r.key) {
			rows[last].recount = rows[last].plus(r.recount)
		} else {
			rows, keys = append(rows, r), append(keys, r.key)
		}
	}

	t.rows, t.keys, t.memory = t.rows[:0], keys, t.memory[:0]
	return tree.Update(keys, func(i int, stored []byte) ([]byte, error) {
		return t.counter.apply(rows[i].recount, btree.Entry{Key: keys[i], Value: stored}, rows[i].text)
	})
}

// countBelow changes the number of rows that equal the current row, which lies below the list. The
// change goes to the tree at once until the list is busy, and is deferred from then on.
func (h *retracting) countBelow(c recount) error {
	l := h.limit
	if !l.isBusy() {
		l.changesBelow++
		_, err := h.add(h.tree, c)
		return err
	}

	if l.deferred == nil {
		l.deferred = newDeferred()
	}
	h.deferredBytes += l.deferred.add(h.key, h.rankSize, h.current.Value, c)
	return nil
}

// storeDeferred writes the deferred changes of a list to its tree. If there are any, h.tree is left
// with that tree selected.
func (h *retracting) storeDeferred(l *limit) error {
	d := l.deferred
	if d == nil {
		return nil
	}
	l.deferred, l.changesBelow = nil, 0
	err := d.store(h.tree.SelectKey(l.group, l.list, nil), h.values, &h.storing)
	if cap(h.storing.memory) > 2*leastDeferredBytes { // many rows had one rank
		h.storing = treeChanges{}
	}
	return err
}

func (h *retracting) storeAllDeferred() (err error) {
	for i := 0; i < len(h.limits) && h.deferredBytes > 0 && err == nil; i++ {
		err = h.storeDeferred(&h.limits[i])
	}
	h.deferredBytes = 0
	return err
}

// Barrier implements verb.Operator. It first stores all deferred changes, which the checkpoint would
// otherwise lack.
func (o tableOperator) Barrier(n record.CheckpointID, b *record.Batch) (more bool, err error) {
	if err := o.handler.storeAllDeferred(); err != nil {
		return false, err
	}
	return o.Operator.Barrier(n, b)
}
