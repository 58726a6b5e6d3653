package lsm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/storedir"
	"github.com/weirstream/weir/statestore/multiget"
)

// ingesting is the part of *pebble.DB that this package uses. No method writes to Pebble's
// memtable, because checkpoints and batch lookups would not see such writes.
type ingesting interface {
	pebble.Reader
	multiget.Database
	Ingest(ctx context.Context, paths []string) error
	Excise(ctx context.Context, span pebble.KeyRange) error
	Compact(ctx context.Context, start, end []byte, parallelize bool) error
	Checkpoint(dir string, options ...pebble.CheckpointOption) error
}

// DB is a Pebble database without a WAL, together with its blob files.
type DB struct {
	db      ingesting
	many    *multiget.Reader      // reads keys directly from the SSTables
	listing listing               // the cached list of SSTables, for those reads
	point   pointReader           // scratch of Get
	write   sstable.WriterOptions // for SSTables to ingest
	key     []byte                // scratch of Get
	value   []byte                // scratch of Get
	blobs   *blob.Files
	// separated are the tables that keep all their values in blob files. That is decided from
	// tallies, which counts for each table how many values of the last flush were large. pending are
	// the SSTables of separated tables that Pebble has not ingested yet.
	separated map[uint32]bool
	tallies   map[uint32]*tally
	pending   []pendingSSTable
	rebuilds  rebuilds
	// Pebble renames each SSTable that it ingests to a number of its own, such as 000012.sst.
	// ingested is that name for the last one. restored has those names for the SSTables that were
	// ingested at the opening, by their names in the checkpoint; see PebbleName.
	ingested string
	restored map[string]string
	// groups are the key groups that the database serves. After a rescale it may also hold entries of
	// other key groups, which are never read. trimmed is true once those have been removed.
	groups      layout.GroupSet
	trimmed     bool
	compactions *compactions
	// closing aborts compactions and index rebuilds.
	closing *atomic.Bool
	// tables is the number of state tables whose names the database has stored. A flush compares it
	// with the store's number, to tell whether it must write new names.
	tables int
	// begun is true once the database has ingested an SSTable with the format record (metadata.go)
	// since it was opened. A restored database needs such an ingestion too: Pebble writes no
	// MANIFEST before the first change, so the next checkpoint would have an empty one.
	begun bool
}

// compactAfter is the number of ingested SSTables at which Pebble begins to compact them. Checking
// one filter per SSTable is cheap compared with rewriting the level below.
const compactAfter = 32

// open opens the database in dir, new or from a checkpoint, and ingests the SSTables in dir that
// later checkpoints have added to the base. With readOnly, Pebble runs no compactions. The database
// is still opened for writing if there are such SSTables, because ingesting them changes it.
func open(dir string, o Config, readOnly bool) (*DB, error) {
	shared := o.Shared
	if shared == nil {
		shared = NewShared(o.CacheBytes/8, 1)
		defer shared.Close()
	}
	// shared.turns has the compaction slots, which all databases of the process share.
	d := &DB{
		restored: map[string]string{}, separated: map[uint32]bool{}, rebuilds: rebuilds{begun: map[uint32]bool{}},
		compactions: newCompactions(o.opening, o.paused, shared.turns), closing: new(atomic.Bool),
	}
	messages := logger{o.Log, o.Fail}
	caches := cachesOf(shared)
	options := d.settings(caches, messages)
	// failed is the first failed fsync, which explains a panic of Pebble; see recovering.
	var failed atomic.Pointer[error]
	options.FS = &diskio.GuardedFS{
		FS: o.FS, Opening: o.opening, Closing: d.closing,
		Fail: func(err error) { failed.CompareAndSwap(nil, &err); o.Fail(err) },
	}
	options.EventListener = d.listener(messages, o.Dir)
	left, err := sstablesIn(o.FS, dir)
	if err != nil {
		return nil, err
	}
	damaged := func(path string, details error) { messages.damaged(o.Dir, path, details) }
	d.blobs, err = blob.Open(o.FS, dir, o.Groups, shared.files, damaged)
	if err != nil {
		return nil, err
	}
	// caches.pins holds the Bloom filters that lookups need but the block cache has evicted.
	d.many = multiget.New(options, tableFiles{o.FS, dir, shared.files, damaged, o.filters}, caches.pins)
	options.ReadOnly, options.DisableAutomaticCompactions = readOnly && len(left) == 0, readOnly
	options.DisableTableStats = readOnly // only compactions need them
	err = recovering(func() error {
		if err := failed.Load(); err != nil {
			return *err
		}
		return nil
	}, func() error {
		db, err := pebble.Open(dir, options)
		if err != nil {
			return err
		}
		// The wrapper versioned invalidates d.listing after each ingestion or excise.
		d.db, d.write = versioned{db, &d.listing.version}, options.MakeWriterOptions(0, sstableFormat)
		return d.ingestRestored(left)
	})
	if err != nil {
		if d.db != nil {
			_ = d.Close()
		} else {
			d.compactions.abandon()
			_ = d.many.Close()
		}
		return nil, fmt.Errorf("opening the state database: %w", err)
	}
	return d, nil
}

// settings returns the Pebble options that all databases have in common.
func (d *DB) settings(caches *pebbleCaches, messages logger) *pebble.Options {
	options := &pebble.Options{
		Cache:              caches.blocks,
		FileCache:          caches.tables,
		DisableWAL:         true,
		FormatMajorVersion: pebbleMajorVersion,
		// Each ingested SSTable spans the whole key range. A compaction therefore rewrites the
		// whole level below, however few SSTables it merges. Pebble begins at half of the threshold.
		L0CompactionThreshold: 2 * compactAfter,
		L0StopWritesThreshold: math.MaxInt32, // never stall writes: Weir only ingests, and paces that itself
		Logger:                messages,
		MemTableSize:          256 << 10, // the memtable is never written
	}
	// No ValueSeparationPolicy is set. Pebble 2.1.7 crashes the process if the disk fails or is
	// full while Pebble finishes one of its own blob files.
	options.Experimental.CompactionScheduler = d.compactions
	for i := range options.Levels {
		options.Levels[i].FilterPolicy = bloom.FilterPolicy(10) // bits per key
	}
	// A lookup tests the filters of up to compactAfter SSTables in level 0. With ten bits, a false
	// positive among them would make every fourth lookup read a block.
	options.Levels[0].FilterPolicy = bloom.FilterPolicy(15)
	options.EnsureDefaults()
	return options
}

// listener returns the handlers of Pebble's events.
func (d *DB) listener(messages logger, dir string) *pebble.EventListener {
	return &pebble.EventListener{
		TableIngested: d.noteIngested,
		// A compaction makes the cached list of SSTables stale. The event CompactionEnd comes too early
		// to invalidate it, because Pebble does not list the new SSTables yet. It does list them
		// by the time it deletes the old ones.
		TableDeleted: func(pebble.TableDeleteInfo) { d.listing.version.Add(1) },
		DataCorruption: func(info pebble.DataCorruptionInfo) {
			messages.damaged(dir, info.Path, info.Details)
		},
		BackgroundError: func(err error) {
			if !d.closing.Load() {
				messages.Errorf("background error: %s", err)
			}
		},
	}
}

// recovering runs call, which calls into Pebble. Pebble panics if it cannot sync a directory
// (vfs/atomicfs.Marker). The file system has reported the error by then, so the function failed
// returns it. That error becomes the result in place of the panic, and the process can shut down
// gracefully. If failed returns nil, a panic continues.
func recovering(failed, call func() error) (err error) {
	defer func() {
		if cause := failed(); cause != nil {
			_ = recover()
			err = cause
		}
	}()
	return call()
}

// Get looks up one key. The value is valid until the next call. Only one goroutine may call Get.
func (d *DB) Get(table uint32, group record.KeyGroup, key []byte) ([]byte, bool, error) {
	d.key = append(layout.AppendPrefix(d.key[:0], table, group), key...)
	grown, value, found, err := d.get(d.value[:0], d.key, &d.point)
	d.value = grown
	return value, found, err
}

// get appends the value of a database key to buffer, and returns the grown buffer and the value. It
// asks the blob index first, then point if that is not nil, and then Pebble. point is scratch
// memory of the owner goroutine, so other goroutines must pass nil.
func (d *DB) get(buffer, key []byte, point *pointReader) (grown, value []byte, found bool, err error) {
	d.blobs.Readers.RLock()
	defer d.blobs.Readers.RUnlock()
	var held io.Closer // keeps the entry valid until the value is copied
	grown, value, found, err = d.blobs.Get(buffer, key, func() (entry []byte, err error) {
		if point != nil {
			if entry, ok := point.get(d, key); ok {
				return entry, nil
			}
		}
		entry, held, err = d.db.Get(key)
		if errors.Is(err, pebble.ErrNotFound) {
			return nil, nil
		} else if err != nil {
			return nil, fmt.Errorf("reading the state database: %w", err)
		}
		return entry, nil
	})
	if held != nil {
		err = errors.Join(err, held.Close())
	}
	return grown, value, found, err
}

// scan calls f for each key in [lower, upper).
func (d *DB) scan(lower, upper []byte, f func(key, value []byte) error) (err error) {
	it, err := d.db.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			return err
		}
		if err := f(it.Key(), value); err != nil {
			return err
		}
	}
	return it.Error()
}

// Scan calls f for the entries of one key group of a table in order, starting at the key from. It
// omits keys that are only in pending SSTables. memtable.ColdTier allows that, because those keys
// were flushed since the store was opened.
func (d *DB) Scan(table uint32, group record.KeyGroup, from []byte, f func(key, value []byte) error) error {
	return d.scanValues(append(layout.AppendPrefix(nil, table, group), from...), layout.UpperBound(table, group), f)
}

// scanValues calls f for each key in [lower, upper), with the operator's key and value in place of
// the database's. The blob index takes precedence, so a key that a pending SSTable has deleted is
// skipped.
func (d *DB) scanValues(lower, upper []byte, f func(key, value []byte) error) error {
	d.blobs.Readers.RLock()
	defer d.blobs.Readers.RUnlock()
	var buffer, value []byte
	return d.scan(lower, upper, func(key, entry []byte) (err error) {
		var found bool
		buffer, value, found, err = d.blobs.Get(buffer[:0], key, func() ([]byte, error) { return entry, nil })
		if !found {
			return err
		}
		return f(key[layout.PrefixSize:], value)
	})
}

// Close aborts background work and closes the database.
func (d *DB) Close() error {
	d.closing.Store(true)
	d.rebuilds.all.Wait()
	return errors.Join(d.db.Close(), d.many.Close(), d.blobs.Close())
}

// logger forwards Pebble's log messages. Pebble's default logger exits the process on a fatal
// error. This one marks the store as failed, and the store's owner learns of it from Store.Err.
type logger struct {
	log  *slog.Logger
	fail func(error)
}

func (l logger) Infof(format string, args ...any) {
	l.log.Debug("pebble: " + fmt.Sprintf(format, args...))
}

func (l logger) Errorf(format string, args ...any) {
	l.log.Warn("pebble: " + fmt.Sprintf(format, args...))
}

// damaged reports a corrupt file of the store in dir. The next restore there verifies every file.
func (l logger) damaged(dir, path string, details error) {
	storedir.MarkSuspect(dir, details)
	l.Fatalf("%s is corrupt: %v", path, details)
}

func (l logger) Fatalf(format string, args ...any) {
	err := fmt.Errorf("%w: "+format, append([]any{ErrBroken}, args...)...)
	l.log.Error("the state database is unusable", "cause", err)
	l.fail(err)
}

// noteIngested records Pebble's name for an SSTable that it has ingested.
func (d *DB) noteIngested(info pebble.TableIngestInfo) {
	for _, table := range info.Tables {
		d.ingested = fmt.Sprintf("%06d.sst", table.FileNum)
	}
}

// sstablesIn lists Weir's own SSTables in dir, which need not exist.
func sstablesIn(fsys vfs.FS, dir string) (files []string, err error) {
	names, err := fsys.List(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for _, name := range names {
		if layout.IsIngested(name) {
			files = append(files, filepath.Join(dir, name))
		}
	}
	return files, nil
}

// ingestRestored ingests the SSTables of a restored checkpoint, oldest first, so that newer values
// replace older ones. Each file is named after the checkpoint that wrote it, and among the files of
// one handle a higher checkpoint number is always newer.
func (d *DB) ingestRestored(files []string) error {
	slices.SortFunc(files, func(a, b string) int {
		return cmp.Or(cmp.Compare(layout.CheckpointOf(a), layout.CheckpointOf(b)), cmp.Compare(a, b))
	})
	for _, file := range files {
		if err := d.db.Ingest(context.Background(), []string{file}); err != nil {
			return fmt.Errorf("ingesting %s: %w", filepath.Base(file), err)
		}
		d.restored[filepath.Base(file)] = d.ingested
	}
	return nil
}

// PebbleName returns the name under which the database has a file that it was restored from. The
// restore records under that name that the checkpoint store has the file already, so that later
// checkpoints need not upload it again. A file that was not ingested keeps its name.
func (d *DB) PebbleName(file string) string {
	if table, ok := d.restored[file]; ok {
		return table
	}
	return file
}

// OpenReadOnly opens the database in dir for reading during a restore. It may write to dir to
// ingest SSTables. It syncs nothing, because o.opening turns fsync off and stays true.
func OpenReadOnly(dir string, o Config) (*DB, error) {
	o.opening = new(atomic.Bool)
	o.opening.Store(true)
	return open(dir, o, true)
}
