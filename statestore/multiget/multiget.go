package multiget

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
)

// File is the file of an SSTable. It is closed when the SSTable is deleted, even during a read.
// Later reads fail with fs.ErrNotExist.
type File interface {
	io.ReaderAt
	io.Closer
}

// Files opens the files of one database by their names in its directory. Any goroutine may call its
// methods.
type Files interface {
	// Open returns a file and its size in bytes.
	Open(name string) (File, int64, error)
	// Damaged reports a corrupt file.
	Damaged(name string, details error)
}

// Reader reads the tables of one database. Any goroutine may use it.
type Reader struct {
	files   Files
	pins    *Pins
	options sstable.ReaderOptions
	schema  *colblk.KeySchema
	buffers idleBuffers
	// memtable is the size that Pebble reserves in the cache for this database.
	memtable int64
	mu       struct {
		sync.Mutex
		tables map[uint64]*table // by the number of the file
	}
}

// New returns a reader for the database that is about to be opened with o. o must have its defaults
// set, a cache, and bytewise key order. New changes o: it adds a listener that closes deleted
// SSTables, and makes ingested files go directly into a level. Databases that share their cache
// must also share pins.
func New(o *pebble.Options, files Files, pins *Pins) *Reader {
	r := &Reader{files: files, pins: pins, options: o.MakeReaderOptions(), schema: o.KeySchemas[o.KeySchema]}
	r.options.CacheOpts.CacheHandle = o.Cache.NewHandle()
	r.buffers = make(idleBuffers, maxIdle)
	r.memtable = int64(o.MemTableSize)
	pins.setAside(r.memtable)
	r.mu.tables = map[uint64]*table{}
	o.AddEventListener(pebble.EventListener{
		TableDeleted: func(info pebble.TableDeleteInfo) { r.forget(uint64(info.FileNum)) },
	})
	// Pebble could otherwise queue an ingested SSTable with its memtables. It would then be in no level
	// until the next flush, and Get would miss its keys.
	o.Experimental.DisableIngestAsFlushable = func() bool { return true }
	return r
}

// Database lists its tables, as *pebble.DB does.
type Database interface {
	SSTables(...pebble.SSTablesOption) ([][]pebble.SSTableInfo, error)
}

// Key is a key to look up.
type Key struct {
	Bytes []byte
	// ID is for the caller to recognize the key in the callback of Get.
	ID int
	// answered is true once an SSTable has yielded a value or a tombstone for the key.
	answered bool
	// hash is the hash of the key that the filters of SSTables use.
	hash uint32
}

// Get looks up keys, which must be in ascending order, in the database as it is at the call or
// later. It calls found once for each key that has a value, in any order; the value is valid during
// that call. After an error, a key for which found was not called may still exist. Get overwrites
// the elements of keys.
func (r *Reader) Get(db Database, keys []Key, found func(k Key, value []byte) error) (err error) {
	r.pins.expire(time.Now())
	for i := range keys {
		keys[i].answered, keys[i].hash = false, filterHash(keys[i].Bytes)
	}
	for try := 0; try < tries && len(keys) > 0; try++ {
		keys, err = r.try(db, keys, found)
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	if refused, ok := errors.AsType[refusedError](err); ok {
		return refused.error
	}
	return err
}

// tries limits the retries after a compaction has deleted an SSTable during a look-up. Without it,
// a file that is lost but still listed would be retried forever.
const tries = 5

// try lists the current SSTables and searches them, level by level. With an error, it returns the
// keys to pass to the next try.
func (r *Reader) try(db Database, keys []Key, found func(Key, []byte) error) ([]Key, error) {
	// The end of the range is exclusive. Appending a zero byte gives the next possible key.
	after := append(slices.Clip(keys[len(keys)-1].Bytes), 0)
	levels, err := db.SSTables(pebble.WithKeyRangeFilter(keys[0].Bytes, after))
	if err != nil {
		return keys, err
	}
	s := newSearch(r, found)
	defer s.close()
	for _, tables := range levels {
		// Level 0 is listed oldest first, and the newer of two overlapping SSTables wins. The
		// SSTables of other levels do not overlap.
		for i := len(tables) - 1; i >= 0; i-- {
			if err := r.getFrom(&tables[i], within(keys, &tables[i]), s); err != nil {
				return keys, err
			}
		}
		keys = slices.DeleteFunc(keys, func(k Key) bool { return k.answered })
	}
	return keys, nil
}

// within returns the keys inside the bounds of t. After an excise, its file also holds keys outside
// those bounds. The upper bound is inclusive, unless Pebble marks it as an exclusive sentinel.
func within(keys []Key, t *pebble.SSTableInfo) []Key {
	keys = keys[sort.Search(len(keys), func(i int) bool { return bytes.Compare(keys[i].Bytes, t.Smallest.UserKey) >= 0 }):]
	return keys[:sort.Search(len(keys), func(i int) bool {
		order := bytes.Compare(keys[i].Bytes, t.Largest.UserKey)
		return order > 0 || order == 0 && t.Largest.IsExclusiveSentinel()
	})]
}

// getFrom searches one SSTable for the keys that are still unanswered. If a compaction has deleted
// the file, it drops the table's entry, and Get tries again. It reports a corrupt or truncated file
// to Files.Damaged.
func (r *Reader) getFrom(info *pebble.SSTableInfo, keys []Key, s *search) error {
	if !slices.ContainsFunc(keys, func(k Key) bool { return !k.answered }) {
		return nil
	}
	t := r.table(info)
	err := t.open(r.files)
	if err == nil {
		err = s.through(t, keys)
	}
	if err == nil {
		return nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		r.forget(uint64(info.BackingSSTNum))
	} else if pebble.IsCorruptionError(err) || errors.Is(err, io.EOF) {
		r.files.Damaged(t.name(), err)
	}
	return fmt.Errorf("SSTable %s: %w", t.name(), err)
}

// table returns the entry for an SSTable's file. It registers the entry before the file is opened, so
// that a deleted file never stays open: if Pebble deletes the file later, the listener finds the entry
// and closes it, and if Pebble has deleted it already, the open fails.
func (r *Reader) table(info *pebble.SSTableInfo) *table {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.mu.tables[uint64(info.BackingSSTNum)]
	if t == nil {
		t = &table{options: r.options, pins: r.pins}
		t.pin.lender, _ = r.files.(lender)
		t.options.CacheOpts.FileNum = info.BackingSSTNum
		r.mu.tables[uint64(info.BackingSSTNum)] = t
	}
	return t
}

// forget closes a table whose file is gone.
func (r *Reader) forget(number uint64) {
	r.mu.Lock()
	t := r.mu.tables[number]
	delete(r.mu.tables, number)
	r.mu.Unlock()
	if t != nil {
		_ = t.close() // nothing was written to it
	}
}

// Close releases all files and the cache. The database must be closed first, and no lookup may be
// running.
func (r *Reader) Close() (err error) {
	for _, t := range r.mu.tables {
		err = errors.Join(err, t.close())
	}
	r.buffers.release()
	r.pins.setAside(-r.memtable)
	r.options.CacheOpts.CacheHandle.Close()
	return err
}
