package memtable

import (
	"github.com/weirstream/weir/internal/base/prefetch"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/statestore/internal/snapfile"
)

// This file writes a frozen view of the tables to a snapshot file, without sorting it. The file has
// either the changes since the last barrier, or all that the database on disk (the cold tier)
// lacks, or the whole state.

// WriteAll adds the entries that are neither deleted nor expired to w. The scope must be
// Everything.
func (f *Frozen) WriteAll(w *snapfile.Writer) error { return f.write(w, f.writeAll) }

// WriteChanges adds the changes of the frozen generation to w, in the order of first change.
func (f *Frozen) WriteChanges(w *snapfile.Writer) error { return f.write(w, writeChanges) }

// WriteUnflushed adds the entries that the cold tier does not have to w, in memory order. The scope
// must be Unflushed. A tombstone is left out if the cold tier has no key of its shard, because
// there is then no older value for it to hide.
func (f *Frozen) WriteUnflushed(w *snapfile.Writer) error {
	flushed := f.cache.flushed.Load()
	return f.write(w, func(w *snapfile.Writer, p frozenShard) (err error) {
		p.walk(func(_ uint32, e entry) {
			if err == nil && e.generation() > flushed && (p.hasCold || !e.tombstone()) {
				err = w.Add(e.key(), e.value(), e.tombstone())
			}
		})
		return err
	})
}

func (f *Frozen) write(w *snapfile.Writer, writeShard func(*snapfile.Writer, frozenShard) error) error {
	for _, p := range f.shards {
		if err := w.Begin(f.tables[p.table], p.group); err != nil {
			return err
		}
		if err := writeShard(w, p); err != nil {
			return err
		}
	}
	return nil
}

func (f *Frozen) writeAll(w *snapfile.Writer, p frozenShard) error {
	expired := f.expired[p.table]
	for _, slot := range p.index {
		if slot == 0 {
			continue
		}
		if e := entryAt(p.chunks, uint32(slot)); !e.tombstone() && !e.expiredBefore(expired) {
			if err := w.Add(e.key(), e.value(), false); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeChanges adds the entries on the dirty list of a shard to w. It skips a dead entry, because
// the entry that replaced it is on the list too.
func writeChanges(w *snapfile.Writer, p frozenShard) error {
	refs := p.refs
	// This is a bug that only test builds plant, to show that the checks find a lost change.
	if planted.Is(planted.LoseDelta) && len(refs) > 0 {
		refs = refs[:len(refs)-1]
	}
	for i, ref := range refs {
		if next := i + prefetchAhead; next < len(refs) {
			prefetch.At(&entryAt(p.chunks, refs[next])[0])
		}
		if e := entryAt(p.chunks, ref); !e.dead() {
			if err := w.Add(e.key(), e.value(), e.tombstone()); err != nil {
				return err
			}
		}
	}
	return nil
}
