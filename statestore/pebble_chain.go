package statestore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/internal/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/snapfile"
	"github.com/weirstream/weir/statestore/internal/statedir"
)

// A checkpoint with Pebble is a chain: the files of a Pebble checkpoint, the base, and a delta for each checkpoint since
// that changed anything. A delta is a dump of what changed, written as it lies in memory: its price is that of the
// bytes, where the database would sort them and then write them again and again. Before the first base the chain has
// deltas only, and where the state stays small there is never a base: then the deltas are merged (pebble_merge.go) and folded into one now and then.
// Checkpoints share the files; each manifest names all that it needs.
type chain struct {
	dir   string // where the local copy lies
	files []string
	blobs []record.Blob
}

// persist stores what the snapshot was frozen for: a new base, one delta for all before, or what has changed.
func (t *tier) persist(ctx context.Context, s *Snapshot, up Uploader) (record.StateHandle, error) {
	if s.extent != unabsorbed && t.options.still.CompareAndSwap(true, false) { // all bases that may be in flight at the start are stored
		t.poke()
	}
	if err := t.succeed(ctx, s); err != nil {
		return record.StateHandle{}, fmt.Errorf("going on with a new base: %w", err)
	}
	if err := t.takeMerged(ctx, s); err != nil {
		return record.StateHandle{}, fmt.Errorf("going on with fewer deltas: %w", err)
	}
	var err error
	switch {
	case planted.Is(planted.StaleBase) && s.extent != changes && len(t.chain.files) > 0:
	case s.extent == unabsorbed:
		err = t.rebase(ctx, s, up)
	case s.extent == folded:
		err = t.fold(ctx, s, up)
	case s.extent == layered:
		err = t.layer(ctx, s, up)
	default:
		err = t.extend(ctx, s, up)
	}
	if err != nil {
		return record.StateHandle{}, err
	}
	format := layout.FormatChain
	if slices.ContainsFunc(t.chain.files, layout.IsIngested) {
		format = layout.FormatIngested
	}
	h := record.StateHandle{Format: format, Paths: slices.Clone(t.chain.files), Blobs: slices.Clone(t.chain.blobs)}
	if len(t.databases) > 1 {
		h.Format, h.Databases = layout.FormatMultiDB, t.owners()
	}
	return h, nil
}

// extend adds the changes of a snapshot to the chain. Trying again goes on where it failed; a file that may be stored
// already is not written again, since the store may have linked it.
func (t *tier) extend(ctx context.Context, s *Snapshot, up Uploader) error {
	if !s.frozen.Changed() {
		return nil
	}
	file := layout.DeltaFile(s.n)
	path := filepath.Join(t.chain.dir, file)
	if !s.written {
		if err := t.writeDelta(path, s, s.frozen.WriteChanges); err != nil {
			return errors.Join(fmt.Errorf("writing changes: %w", err), diskio.Remove(path))
		}
	}
	blob, err := up.Upload(ctx, t.prefix+file, path)
	if err != nil {
		return err
	}
	t.chain.files, t.chain.blobs = append(t.chain.files, file), append(t.chain.blobs, blob)
	statedir.ListDigests(t.chain.dir, []string{file}, []record.Blob{blob})
	t.beginMerge(s, up)
	return nil
}

func (t *tier) writeDelta(path string, s *Snapshot, write func(*snapfile.Writer) error) error {
	if err := errors.Join(t.room(), os.MkdirAll(t.chain.dir, 0o755)); err != nil {
		return err
	}
	f, err := t.create(s.store, path)
	if err != nil {
		return err
	}
	t.out.Reset(f)
	err = t.delta.WriteFile(t.out, t.options.Groups, write)
	if err == nil {
		err = t.out.Flush()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		s.haveWritten()
	}
	return err
}
