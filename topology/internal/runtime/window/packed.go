package window

import (
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// packed is the handler of hopping windows; spec.go explains their panes and cells.
//
// The panes of a key share one entry of the state, called a pack, and have no timers. The key has
// the timer of its next window, which sets the timer of the window after it. In a pack, the latest
// pane comes first and the earliest last. pack.go has the layout, and the header fields cellsUntil
// and treeUntil, which tell whether the key may have panes outside the pack.
//
// A pane that does not fit into the pack is kept by the embedded handler, fixed. An open pane then
// has its own entry in cellsTable and its own timer. A sealed pane goes into the key's B+ tree of
// sealed panes, called the tree below. No pane is in two places, and the pack is deleted only after
// all panes of its key.
type packed struct {
	*fixed
	// packs is the table that also holds the trees (fixed.sealed). So h.sealed.Splice, which replaces
	// a range of bytes in any entry of that table, serves to edit a pack too.
	packs verb.Table
	// sealedBytes is the size above which a pack gives its sealed panes to the tree.
	sealedBytes int
	// usedCells and usedTree tell whether cellsTable and the trees were needed since the last prefetch
	// of state. The next prefetch leaves out the one that was not needed.
	usedCells, usedTree bool
	// The others are scratch memory.
	packKey, fresh, kept, moving []byte
}

const (
	// packBytes is the size beyond which a pack does not grow. cellBytes is the largest cell that a
	// pack takes.
	packBytes, cellBytes = 4 << 10, 512
	// A checkpoint stores a changed pack whole, including its unchanged sealed panes. A pack therefore
	// keeps sealed panes only up to the size longSealedBytes. But if a window closes at least every
	// briefSlide milliseconds, the sealed panes change between most checkpoints, and would be stored
	// again in the tree too. The limit is then briefSealedBytes.
	briefSlide                        = 10_000
	briefSealedBytes, longSealedBytes = 3 << 10, 192
)

func newPacked(s store, o Options) (*packed, error) {
	f, err := newFixed(s, o)
	if err != nil {
		return nil, err
	}
	h := &packed{fixed: f, packs: f.sealed.Table(), sealedBytes: longSealedBytes}
	if !o.Months && o.Every <= briefSlide {
		h.sealedBytes = briefSealedBytes
	}
	return h, nil
}

// Record implements keyed.Handler.
func (h *packed) Record(c *keyed.Call, r *record.Record) (err error) {
	if r.Value == nil {
		return nil
	}
	s, p := h.grid.windowsOf(r.Timestamp), &h.pane
	h.noteCut(s.opens) // counts the record if its first window is skipped for lack of earlier input
	p.Group, p.Key, p.First, p.Last = c.Group, c.Key, s.first, s.last
	// A record that is due at or after the end of its first window is late for that window. It still
	// counts in those of its windows that are open.
	if c.Time >= s.closes {
		p.First, err = h.reportLate(c, r, s)
		if err != nil || p.First > p.Last {
			return err
		}
	}
	if err := h.contents.Read(c, r); err != nil {
		return err
	}
	// Ahead has already built the key of the record's pack, in order to prefetch it (ahead.go).
	return step.Fatal(h.addToPack(c, h.ahead.keyOf(r)))
}

// addToPack adds the record to the current pane. key is the key of the pack.
func (h *packed) addToPack(c *keyed.Call, key []byte) error {
	stored, found, err := h.packs.Upsert(c.Group, key, packHeader+paneHeader+h.emptySize)
	if err != nil {
		return err
	}
	k, p := pack(stored), &h.pane
	// Upsert has made room for the header and one empty pane, which are written in place.
	if !found {
		k.setHeader(noWindow, noWindow)
		k.setSealedUntil(noWindow)
		appendPaneHeader(k[:packHeader], p, h.emptySize)
		if err := h.setWindowTimer(c, p.First); err != nil {
			return err
		}
	}
	from, to, err := k.find(p)
	switch {
	case err != nil:
		return err
	case from == to:
		return h.addToAbsent(c, key, k, from)
	}
	replacement, err := h.contents.Add(p, k[from+paneHeader:to:to])
	if err != nil || replacement == nil {
		return err
	}
	return h.place(c, key, k, from, to, replacement)
}

// addToAbsent adds the record to a pane that is not in the pack, where it would have the offset at.
func (h *packed) addToAbsent(c *keyed.Call, key []byte, k pack, at int) error {
	// The pane may already be in cellsTable, and must not be in two places.
	if h.pane.First <= k.cellsUntil() {
		h.chooseOutside(k)
		return h.addToPane(c, h.key)
	}
	h.fresh = append(h.fresh[:0], make([]byte, h.emptySize)...)
	cell, err := h.contents.Add(&h.pane, h.fresh)
	if cell == nil {
		cell = h.fresh
	}
	// A pane at the end of the pack is the earliest one, and needs the timer of its first window.
	// Otherwise the timers of an earlier pane lead to this one.
	if err == nil && at == len(k) {
		err = h.setWindowTimer(c, h.pane.First)
	}
	if err != nil {
		return err
	}
	return h.place(c, key, k, at, at, cell)
}

// chooseOutside notes that the current pane is in cellsTable, and sets its key there.
func (h *packed) chooseOutside(k pack) {
	k.setHeader(max(k.cellsUntil(), h.pane.First), max(k.treeUntil(), h.pane.Last))
	h.key, h.usedCells = h.pane.appendKey(h.key[:0]), true
}

// place stores the current pane between two offsets of its pack, or in cellsTable if it does not
// fit.
func (h *packed) place(c *keyed.Call, key []byte, k pack, from, to int, cell []byte) error {
	if size := len(k) - (to - from) + paneHeader + len(cell); size <= packBytes && len(cell) <= cellBytes {
		h.buf = append(appendPaneHeader(h.buf[:0], &h.pane, len(cell)), cell...)
		return h.sealed.Splice(c.Group, key, k, from, to, h.buf)
	}
	h.chooseOutside(k)
	if err := h.cells.Put(c.Group, h.key, cell); err != nil {
		return err
	}
	if err := h.sealed.Splice(c.Group, key, k, from, to, nil); err != nil {
		return err
	}
	return h.setPaneTimer(c)
}

// Timer implements keyed.Handler. The timer of a window closes and emits that window. The timer of
// a pane outside the pack goes to the embedded handler. The state is updated first, so it is right
// even if the row cannot be made.
func (h *packed) Timer(c *keyed.Call, tag []byte) error {
	if len(tag) <= numberSize || tag[numberSize] != windowTimer {
		return h.fixed.Timer(c, tag)
	}
	window := record.ReadTime(tag)
	if err := h.closeWindow(c, window); err != nil {
		return step.Fatal(err)
	}
	return h.emitWindow(c, window)
}

// closeWindow merges the panes of a window, drops those that end with it, and sets the next timer.
func (h *packed) closeWindow(c *keyed.Call, window int64) error {
	h.packKey = verb.AppendKey(h.packKey[:0], c.Key, nil)
	h.pane.Group, h.pane.Key = c.Group, c.Key
	k, err := h.readPack(c)
	if err == nil {
		k, err = h.sealPack(k, window)
	}
	// more is true if the tree still has panes for later windows.
	more := false
	if err == nil && window <= k.treeUntil() {
		h.usedTree = true
		if more, err = h.mergeTree(c, window); err == nil {
			k, err = h.readPack(c) // the tree shares the pack's table, so a write may have invalidated k
		}
	}
	if err != nil {
		return err
	}
	next, from, err := h.mergePack(k, window)
	if err == nil {
		err = h.trim(c, k, window, from)
	}
	switch {
	// Neither the tree nor the pack has a pane left, so the key needs no timer.
	case err != nil || !more && next == math.MaxInt64:
		return err
	// A remaining pane has begun already, so it counts in the very next window. Otherwise the timer
	// skips the empty windows before the next pane.
	case more || next <= window:
		next = window + 1
	}
	return h.setWindowTimer(c, next)
}

func (h *packed) readPack(c *keyed.Call) (pack, error) {
	stored, _, err := h.packs.Get(c.Group, h.packKey)
	if err == nil && len(stored) < packHeader {
		err = errCorrupt
	}
	return stored, err
}

// mergePack merges the panes of a pack that are in a window. It returns the least First of the panes
// that remain, or math.MaxInt64. from is the offset of the first dropped pane, or the end. h.kept
// receives the panes that remain after that offset.
func (h *packed) mergePack(k pack, window int64) (next int64, from int, err error) {
	p := &h.pane
	next, from, h.kept = math.MaxInt64, len(k), h.kept[:0]
	var end int
	for at := packHeader; at < len(k) && err == nil; at = end {
		p.First, p.Last, end = k.pane(at)
		if end > len(k) {
			return 0, 0, errCorrupt
		}
		cell := k[at+paneHeader : end : end]
		if p.First <= window {
			err = h.contents.Merge(p, cell)
		}
		if p.Last > window {
			next = p.First
			if at > from {
				h.kept = append(h.kept, k[at:end]...)
			}
		} else if err == nil {
			from, err = min(from, at), h.contents.Drop(p, cell)
		}
	}
	return next, from, err
}

// sealPack seals the panes that begin with a window, and returns the pack, which may have moved. It
// must precede every Merge of that window.
func (h *packed) sealPack(k pack, window int64) (_ pack, err error) {
	p, sealed := &h.pane, false
	var end int
	for at := packHeader; at < len(k) && err == nil; at = end {
		p.First, p.Last, end = k.pane(at)
		if end > len(k) {
			return nil, errCorrupt
		}
		if p.First < window {
			break
		}
		if p.First == window {
			sealed, err = true, h.contents.Seal(p, k[at+paneHeader:end:end])
		}
	}
	if err != nil || !sealed {
		return k, err
	}
	// The pack came from Get, and may be changed in place only after Upsert.
	if k, _, err = h.packs.Upsert(p.Group, h.packKey, len(k)); err == nil {
		k.setSealedUntil(window)
	}
	return k, err
}

// trim stores a pack without the panes that mergePack has dropped. It deletes an empty pack once
// the key has no pane outside it either. A pack above sealedBytes gives its sealed panes to the
// tree.
func (h *packed) trim(c *keyed.Call, k pack, window int64, from int) error {
	switch size := from + len(h.kept); {
	case size == packHeader && k.treeUntil() <= window:
		return h.packs.Delete(c.Group, h.packKey)
	case size > h.sealedBytes:
		h.moving = append(append(h.moving[:0], k[:from]...), h.kept...)
		return h.moveSealed(c, h.moving, window)
	case size < len(k):
		return h.sealed.Splice(c.Group, h.packKey, k, from, len(k), h.kept)
	}
	return nil
}

// moveSealed moves the sealed panes of a copy of a pack to the tree, and stores the rest.
func (h *packed) moveSealed(c *keyed.Call, k pack, window int64) error {
	size := len(k)
	err := k.each(func(p *Pane, cell []byte) error {
		if p.First > window {
			return nil
		}
		size -= paneHeader + len(cell)
		k.setHeader(k.cellsUntil(), max(k.treeUntil(), p.Last))
		return h.putSealed(c, p, cell)
	})
	if err != nil {
		return err
	}
	// The sealed panes are the earliest ones, and so lie at the end of the pack.
	return h.packs.Put(c.Group, h.packKey, k[:size])
}
