package statestore

import (
	"io"

	"github.com/weirstream/weir/internal/planted"
	"github.com/weirstream/weir/internal/prefetch"
	"github.com/weirstream/weir/statestore/internal/snapfile"
)

// dump writes a whole dump: each of the parts with write, which takes all of it or what its generation changed.
func writeParts(d *snapfile.Writer, w io.Writer, groups int, parts []part, write func(*snapfile.Writer, part) error) error {
	if err := d.Start(w, groups); err != nil {
		return err
	}
	for _, p := range parts {
		if err := write(d, p); err != nil {
			return err
		}
	}
	return d.Finish()
}

// write dumps all entries of the part that exist.
func writeAll(d *snapfile.Writer, p part) error {
	if err := d.Begin(p.table.name, p.group); err != nil {
		return err
	}
	for _, slot := range p.index {
		if slot == 0 {
			continue
		}
		if e := entryAt(p.chunks, uint32(slot)); !e.tombstone() && !e.expiredBefore(p.expired) {
			if err := d.Add(e.key(), e.value(), e.tombstone()); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeChanges dumps what the generation of the part's snapshot changed.
func writeChanges(d *snapfile.Writer, p part) error {
	if err := d.Begin(p.table.name, p.group); err != nil {
		return err
	}
	refs := p.refs
	if planted.Is(planted.LoseDelta) && len(refs) > 0 {
		refs = refs[:len(refs)-1]
	}
	for i, ref := range refs {
		if next := i + warmAhead; next < len(refs) {
			prefetch.At(&entryAt(p.chunks, refs[next])[0])
		}
		if e := entryAt(p.chunks, ref); !e.dead() {
			if err := d.Add(e.key(), e.value(), e.tombstone()); err != nil {
				return err
			}
		}
	}
	return nil
}
