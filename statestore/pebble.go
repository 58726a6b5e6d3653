package statestore

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/statedir"
	"github.com/weirstream/weir/statestore/multiget"
)

// The keys of the database are: number of the table plus one (4 bytes), key group (2 bytes), key. Number 0 is about the
// database itself: group 0 has its format and the number of key groups, group 1 the name of each table by number. All
// is big endian. The entries of the tables are their values, or say where those lie (pebble_values.go); what the bytes of a value mean belongs to the
// operators.
const (
	pebbleFormat = 2 // of the database

	aboutFormat = 0
	aboutTables = 1
)

// Pebble's formats are pinned. Pebble upgrades a database to the configured version when it opens
// it, so following pebble.FormatNewest would let a library upgrade write checkpoints that the
// previous release cannot read. Raising either constant requires a new handle format.
const (
	pebbleMajorVersion = pebble.FormatValueSeparation // 24
	sstableFormat      = sstable.TableFormatPebblev7  // of the SSTables that Weir writes itself
)

func aboutKey(group uint16) []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(nil, 0), group)
}

// ingesting is what is used of *pebble.DB. Nothing here writes to its memtable, which neither checkpoints nor look-ups of many keys would see.
type ingesting interface {
	pebble.Reader
	multiget.Database
	Ingest(ctx context.Context, paths []string) error
	Excise(ctx context.Context, span pebble.KeyRange) error
	Checkpoint(dir string, options ...pebble.CheckpointOption) error
}

// database is a Pebble database without a log, to which changes come as ingested tables.
type database struct {
	db    ingesting
	many  *multiget.Reader
	write sstable.WriterOptions // for tables to ingest
	key   []byte                // scratch of get
	value []byte
	// values has the larger values.
	values *blob.Files
	// apart are the tables of which nearly all values are large; pending are layers with their entries, for which it has no time yet.
	apart   map[uint32]bool
	tallies map[uint32]*tally // of the last layers
	pending []pendingLayer
	surveys surveys
	// ingested is the name of the table that was ingested last; layers are those of the layers that the database was opened with.
	ingested string
	layers   map[string]string
	// groups are those that it answers for. Others may have entries in it that are of no use, until it is trimmed.
	groups  layout.GroupSet
	trimmed bool
	// compactions says when it compacts; closing ends what is going on.
	compactions *compactions
	closing     *atomic.Bool
	tables      int // tables whose names it has
	// begun says that it has got a format record since it was opened. One from a checkpoint gets it again: Pebble writes no manifest before the
	// first change, and the next checkpoint would have an empty one.
	begun bool
}

// compactedLayers is how many layers the database takes up before it begins to merge them with the rest. A look-up asks a filter for each, which is cheap
// beside writing all of the rest again.
const compactedLayers = 32

// openDatabase opens the database in dir, new or out of a checkpoint, with the layers that lie there. fail is called from any goroutine when the
// database can no longer be trusted.
func openDatabase(dir string, o Options, readOnly bool, fail func(error)) (*database, error) {
	shared := o.Shared
	if shared == nil {
		shared = NewShared(o.CacheBytes/8, 1)
		defer shared.Close()
	}
	d := &database{
		layers: map[string]string{}, apart: map[uint32]bool{}, surveys: surveys{begun: map[uint32]bool{}},
		compactions: newCompactions(o.opening, o.still, shared.turns), closing: new(atomic.Bool),
	}
	messages := logger{o.Log.With("operator", o.Operator, "subtask", o.Subtask), fail}
	options := d.settings(shared, messages)
	var failed atomic.Pointer[error]
	options.FS = &diskio.GuardedFS{
		FS: o.fs, Opening: o.opening, Closing: d.closing,
		Fail: func(err error) { failed.CompareAndSwap(nil, &err); fail(err) },
	}
	options.EventListener = d.listener(messages, o.Dir)
	left, err := layersIn(o.fs, dir)
	if err != nil {
		return nil, err
	}
	damaged := func(path string, details error) { messages.damaged(o.Dir, path, details) }
	d.values, err = blob.Open(o.fs, dir, o.Groups, shared.files, damaged)
	if err != nil {
		return nil, err
	}
	d.many = multiget.New(options, tableFiles{o.fs, dir, shared.files, damaged})
	options.ReadOnly, options.DisableAutomaticCompactions = readOnly && len(left) == 0, readOnly
	err = orderly(func() error {
		if err := failed.Load(); err != nil {
			return *err
		}
		return nil
	}, func() error {
		db, err := pebble.Open(dir, options)
		if err != nil {
			return err
		}
		d.db, d.write = db, options.MakeWriterOptions(0, sstableFormat)
		return d.putOn(left)
	})
	if err != nil {
		if d.db != nil {
			_ = d.close()
		} else {
			d.compactions.abandon()
			_ = d.many.Close()
		}
		return nil, fmt.Errorf("opening the state database: %w", err)
	}
	return d, nil
}

// settings are those of Pebble that are the same for each database.
func (d *database) settings(shared *Shared, messages logger) *pebble.Options {
	options := &pebble.Options{
		Cache:              shared.blocks,
		FileCache:          shared.tables,
		DisableWAL:         true,
		FormatMajorVersion: pebbleMajorVersion,
		// Each layer is spread over all keys, and so is a compaction of it: the price is that of the level below, for many or few.
		L0CompactionThreshold: compactedLayers,
		L0StopWritesThreshold: math.MaxInt32, // nothing is written, and layers come at their own pace
		Logger:                messages,
		MemTableSize:          256 << 10, // nothing is written there
	}
	// Values stay in the tables (no ValueSeparationPolicy): with Pebble 2.1.7 a disk that fails or is full while it finishes a file of values ends the
	// process.
	options.Experimental.CompactionScheduler = d.compactions
	for i := range options.Levels {
		options.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
	}
	options.EnsureDefaults()
	return options
}

// listener hears of what Pebble does.
func (d *database) listener(messages logger, dir string) *pebble.EventListener {
	return &pebble.EventListener{
		TableIngested: d.noteIngested,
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

// orderly makes a call of Pebble. Where a folder cannot be made durable, Pebble panics (vfs/atomicfs.Marker). The file system has
// told that by then, which failed answers with; so it becomes the error of the call, and the process ends in order.
func orderly(failed, call func() error) (err error) {
	defer func() {
		if cause := failed(); cause != nil {
			_ = recover()
			err = cause
		}
	}()
	return call()
}

func (d *database) get(table uint32, group record.KeyGroup, key []byte) ([]byte, bool, error) {
	d.key = append(layout.AppendPrefix(d.key[:0], table, group), key...)
	d.values.Readers.RLock()
	defer d.values.Readers.RUnlock()
	var held io.Closer // the entry, until the value is copied
	grown, value, found, err := d.values.Get(d.value[:0], d.key, func() (entry []byte, err error) {
		if entry, held, err = d.db.Get(d.key); errors.Is(err, pebble.ErrNotFound) {
			return nil, nil
		} else if err != nil {
			return nil, fmt.Errorf("reading the state database: %w", err)
		}
		return entry, nil
	})
	d.value = grown
	if held != nil {
		err = errors.Join(err, held.Close())
	}
	return value, found, err
}

// about reads the names of the tables, by number, of a database of a job with so many key groups.
func (d *database) about(groups int) ([]string, error) {
	value, closer, err := d.db.Get(aboutKey(aboutFormat))
	if err != nil {
		return nil, fmt.Errorf("state database without a format: %w", layout.AsCorrupt(err))
	}
	defer closer.Close()
	if len(value) < 4 || binary.BigEndian.Uint32(value) != pebbleFormat {
		return nil, fmt.Errorf("state database: %w", layout.ErrFormat)
	}
	if len(value) != 8 {
		return nil, fmt.Errorf("state database: bad format record: %w", layout.ErrCorrupt)
	}
	if stored := binary.BigEndian.Uint32(value[4:]); stored != uint32(groups) {
		return nil, layout.KeyGroupMismatch(int64(stored), groups)
	}
	var names []string
	err = d.scan(aboutKey(aboutTables), aboutKey(aboutTables+1), func(key, value []byte) error {
		if len(key) != layout.PrefixSize+4 || binary.BigEndian.Uint32(key[layout.PrefixSize:]) != uint32(len(names)) {
			return fmt.Errorf("state database: table numbers have gaps: %w", layout.ErrCorrupt)
		}
		names = append(names, string(value))
		return nil
	})
	return names, err
}

func aboutFormatValue(groups int) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, pebbleFormat), uint32(groups))
}

// scan calls f for each key from lower on, below upper.
func (d *database) scan(lower, upper []byte, f func(key, value []byte) error) (err error) {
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

// scanGroup calls f for each entry of a key group of a table.
func (d *database) scanGroup(table uint32, group record.KeyGroup, f func(key, value []byte) error) error {
	return d.scanFrom(table, group, nil, f)
}

// scanFrom is scanGroup from a key on. Keys that are only in layers that wait are left out.
func (d *database) scanFrom(table uint32, group record.KeyGroup, from []byte, f func(key, value []byte) error) error {
	d.values.Readers.RLock()
	defer d.values.Readers.RUnlock()
	var buffer, value []byte
	return d.scan(append(layout.AppendPrefix(nil, table, group), from...), layout.UpperBound(table, group), func(key, entry []byte) (err error) {
		var found bool
		buffer, value, found, err = d.values.Get(buffer[:0], key, func() ([]byte, error) { return entry, nil })
		if !found {
			return err
		}
		return f(key[layout.PrefixSize:], value)
	})
}

func (d *database) close() error {
	d.closing.Store(true)
	d.surveys.all.Wait()
	return errors.Join(d.db.Close(), d.many.Close(), d.values.Close())
}

// logger passes on what Pebble has to say. Its own default for a fatal error is to end the process; here the store is
// marked as failed, and whoever asks for Err decides.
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

// damaged says that a file of the store in dir is not as it was written. No file there is trusted any more then.
func (l logger) damaged(dir, path string, details error) {
	statedir.MarkSuspect(dir, details)
	l.Fatalf("%s is damaged: %v", path, details)
}

func (l logger) Fatalf(format string, args ...any) {
	err := fmt.Errorf("%w: "+format, append([]any{ErrBroken}, args...)...)
	l.log.Error("the state database is unusable", "cause", err)
	l.fail(err)
}
