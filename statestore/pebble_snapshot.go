package statestore

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/memtable"
	"github.com/weirstream/weir/statestore/internal/snapfile"
	"github.com/weirstream/weir/statestore/internal/statedir"
)

// uploadsAtOnce bounds the parallel uploads of one snapshot.
const uploadsAtOnce = 4

// reserve is the disk space below which a snapshot is not begun. Our own files fail cleanly on a full disk; Pebble cannot
// go on when its manifest does, so it is left some room.
const reserve = 16 << 20

// databaseFolder is that of the database within the folder of a store.
const databaseFolder = "db"

// tier is the Pebble back end: a database that memory is written to now and then, and deltas of memory between.
type tier struct {
	databases // one, as a rule
	options   Options
	prefix    string // of names in the checkpoint store
	tries     int    // numbers the files to ingest
	// private is what the databases share where the store has nothing in common with others.
	private *Shared
	// looked is the size of the layers at which the price of a base was looked at last.
	looked int64
	ready  string     // folder of the Pebble checkpoint that is complete and not uploaded yet
	next   *successor // nil where there is none
	merge  *merge     // the same
	chain  chain      // what the last checkpoint consists of
	delta  snapfile.Writer
	out    *bufio.Writer
	broom  expiryCursor // where forgetExpired goes on

	mu struct {
		sync.Mutex
		// known are the immutable files that the checkpoint store has, by Pebble's name. Names are unique within one run of
		// the database, and files that it was restored with keep theirs.
		known map[string]record.Blob
		// discarded are files in the checkpoint store that no checkpoint will have.
		discarded []record.Blob
	}
}

func newTier(o Options, prefix string) *tier {
	t := &tier{options: o, prefix: prefix, chain: chain{dir: statedir.LocalCopy(o.Dir, 0)}, out: bufio.NewWriterSize(nil, 64<<10)}
	if o.Shared == nil {
		t.private = NewShared(o.CacheBytes/8, 1)
		t.options.Shared = t.private
	}
	t.mu.known = map[string]record.Blob{}
	return t
}

// absorb writes what the database does not have as one sorted table and hands it over: cheaper than its memtable, and it is
// on disk when this returns. Memory may give up these entries then.
func (t *tier) absorb(ctx context.Context, s *Snapshot) error {
	for _, d := range t.databases {
		if err := t.absorbInto(ctx, d, s); err != nil {
			return err
		}
	}
	s.absorbed = true
	s.frozen.MarkFlushed()
	return nil
}

func (t *tier) absorbInto(ctx context.Context, d *database, s *Snapshot) error {
	if err := t.takeUpAll(ctx, d, s); err != nil {
		return err
	}
	if d.begun && !s.frozen.Covers(t.servedBy(d)) && d.tables == len(s.frozen.TableNames()) {
		return nil
	}
	if err := t.room(); err != nil {
		return err
	}
	path := t.ingestPath()
	w := newEntryWriter(d.values, t.creator(s), func(layerKind) (*sstable.Writer, error) { return t.beginTable(path, d, s, d.tables) })
	if err := w.writeAll(s.frozen, t.servedBy(d)); err != nil {
		return errors.Join(fmt.Errorf("writing changes: %w", err), diskio.Remove(path))
	}
	return t.ingest(ctx, d, s, path)
}

// ingestPath is a new name for a table that is to be ingested.
func (t *tier) ingestPath() string {
	t.tries++
	return filepath.Join(t.options.Dir, fmt.Sprintf("ingest-%d.sst", t.tries))
}

// ingest has the database take up a table with the changes of a snapshot. It takes the file away. Doing it twice with the same content does no
// harm.
func (t *tier) ingest(ctx context.Context, d *database, s *Snapshot, path string) error {
	if err := t.takeUp(ctx, d, s, path); err != nil {
		return fmt.Errorf("ingesting changes: %w", err)
	}
	d.tables, d.begun = len(s.frozen.TableNames()), true
	return nil
}

// takeUp has the database ingest a table. The file is gone afterwards, also after an error.
func (t *tier) takeUp(ctx context.Context, d *database, s *Snapshot, path string) error {
	err := t.trim(ctx, d, s.store)
	if err == nil {
		err = orderly(s.store.Err, func() error { return d.db.Ingest(context.WithoutCancel(ctx), []string{path}) })
	}
	if err != nil {
		return errors.Join(err, diskio.Remove(path))
	}
	return nil
}

// create begins a file of the store. A failed fsync of it makes the store unusable.
func (t *tier) create(s *Store, path string) (vfs.File, error) {
	return (&diskio.GuardedFS{FS: t.options.fs, Fail: s.fail, Opening: t.options.opening}).Create(path, vfs.WriteCategoryUnspecified)
}

func (t *tier) room() error {
	usage, err := t.options.fs.GetDiskUsage(t.options.Dir)
	if err != nil {
		return fmt.Errorf("looking for disk space: %w", err)
	}
	if usage.AvailBytes < reserve {
		return fmt.Errorf("%d MiB are free in %s, which needs %d: %w", usage.AvailBytes>>20, t.options.Dir, reserve>>20, ErrNoSpace)
	}
	return nil
}

// creator is create for one snapshot.
func (t *tier) creator(s *Snapshot) func(path string) (vfs.File, error) {
	return func(path string) (vfs.File, error) { return t.create(s.store, path) }
}

// beginTable begins a sorted table for a database, with the names of the tables of the state from a number on.
func (t *tier) beginTable(path string, d *database, s *Snapshot, from int) (*sstable.Writer, error) {
	f, err := t.create(s.store, path)
	if err != nil {
		return nil, err
	}
	w := sstable.NewWriter(objstorageprovider.NewFileWritable(f), d.write)
	return w, writeAbout(w, t.options.Groups, s.frozen.TableNames(), from)
}

// writeAll writes the unflushed entries of the wanted key groups, and closes the files.
func (w *entryWriter) writeAll(f *memtable.Frozen, wanted func(record.KeyGroup) bool) error {
	w.frozen = f
	return w.close(f.WriteSorted(w, wanted))
}

// writeAbout writes what a database says about itself, which sorts before all entries: its format, and the names of the tables from a number on.
func writeAbout(w *sstable.Writer, groups int, tables []string, from int) error {
	if err := w.Set(aboutKey(aboutFormat), aboutFormatValue(groups)); err != nil {
		return err
	}
	for id := from; id < len(tables); id++ {
		key := binary.BigEndian.AppendUint32(aboutKey(aboutTables), uint32(id)) //nolint:gosec // tables are few
		if err := w.Set(key, []byte(tables[id])); err != nil {
			return err
		}
	}
	return nil
}

// rebase stores the database with all that memory has, as the new beginning of the chain.
func (t *tier) rebase(ctx context.Context, s *Snapshot, up Uploader) error {
	if err := t.giveUpSuccessor(); err != nil { // it would be older
		return err
	}
	if !s.absorbed {
		if err := t.absorb(ctx, s); err != nil {
			return err
		}
	}
	dir := statedir.LocalCopy(t.options.Dir, s.n)
	if t.ready != dir {
		if err := errors.Join(t.room(), os.RemoveAll(dir)); err != nil {
			return err
		}
		if err := t.forgetNow(ctx, s); err != nil {
			return err
		}
		if err := orderly(s.store.Err, func() error { return t.checkpoint(dir) }); err != nil {
			return fmt.Errorf("taking a checkpoint of the database: %w", err)
		}
		t.ready = dir
	}
	fresh, err := t.uploadAll(ctx, dir, s.n, up, uploadsAtOnce)
	if err != nil {
		return err
	}
	t.ready, t.chain, t.looked = "", fresh, 0
	statedir.ListDigests(dir, fresh.files, fresh.blobs)
	t.forget(t.knows(), fresh.files)
	s.store.rooted.Store(true)
	s.store.complete.Store(true)
	return nil
}

// forgetNow has the databases delete some of what has expired.
func (t *tier) forgetNow(ctx context.Context, s *Snapshot) error {
	path := t.ingestPath()
	of := func(database int) string { return fmt.Sprint(path, database) }
	written, err := t.forgetExpired(ctx, s, of)
	for i := range written {
		err = errors.Join(err, t.takeUp(ctx, t.databases[i], s, of(i)))
	}
	return err
}

// uploadAll stores the files of a Pebble checkpoint, so many at a time.
func (t *tier) uploadAll(ctx context.Context, dir string, n record.CheckpointID, up Uploader, atOnce int) (chain, error) {
	files, err := diskio.FilesBelow(dir)
	if err != nil {
		return chain{}, err
	}
	c := chain{dir: dir, files: files, blobs: make([]record.Blob, len(files))}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	for i, file := range files {
		group.Go(func() (err error) {
			c.blobs[i], err = t.upload(ctx, up, n, dir, file)
			return err
		})
	}
	return c, group.Wait()
}

// upload stores one file of a checkpoint. Tables are immutable and stored once; the others are few and small, and differ
// each time.
func (t *tier) upload(ctx context.Context, up Uploader, n record.CheckpointID, dir, file string) (record.Blob, error) {
	path := filepath.Join(dir, file)
	if !layout.Immutable(file) {
		return up.Upload(ctx, fmt.Sprintf("%s%08d/%s", t.prefix, n, file), path)
	}
	t.mu.Lock()
	blob, ok := t.mu.known[file]
	t.mu.Unlock()
	if ok {
		return blob, nil
	}
	blob, err := up.Upload(ctx, t.prefix+file, path)
	if err == nil {
		t.learn(file, blob)
	}
	return blob, err
}

func (t *tier) learn(file string, blob record.Blob) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.known[file] = blob
}

// knows lists the files that the checkpoint store has.
func (t *tier) knows() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Keys(t.mu.known))
}

// forget drops files that a newer base no longer has: they never come back.
func (t *tier) forget(known, have []string) {
	keep := map[string]bool{}
	for _, file := range have {
		keep[file] = true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, file := range known {
		if !keep[file] {
			delete(t.mu.known, file)
		}
	}
}

// committed drops the local copies that checkpoint n does not build on.
func (t *tier) committed(n record.CheckpointID) error { return statedir.DropCopies(t.options.Dir, n) }

func (t *tier) close() error {
	err := errors.Join(t.giveUpSuccessor(), t.giveUpMerge(), t.databases.close())
	if t.private != nil {
		t.private.Close()
	}
	return err
}
