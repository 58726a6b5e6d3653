package lsm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/memtable"
)

// fixture is a cache of one key group and one table over a Set, with the Flusher between them.
type fixture struct {
	cache   *memtable.Cache
	set     *Set
	flusher *Flusher
	table   *memtable.Table
	n       record.CheckpointID
}

func newFixture(t *testing.T, cacheBytes int64, fs vfs.FS) *fixture {
	t.Helper()
	w := &fixture{set: NewSet(Config{
		Dir: t.TempDir(), Groups: 1, CacheBytes: cacheBytes, SSTableLimit: MaxSSTables, FS: cmp.Or(fs, vfs.Default),
		Log:  slog.Default(),
		Fail: func(err error) { t.Error(err) }, Err: func() error { return nil },
	})}
	t.Cleanup(func() {
		if err := w.set.Close(); err != nil {
			t.Error(err)
		}
	})
	var groups layout.GroupSet
	groups.Add(0, 1)
	_, err := w.set.ServeRest(t.Context(), groups)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.set.EnsureDatabase(); err != nil {
		t.Fatal(err)
	}
	w.set.Opened()
	w.flusher = NewFlusher(w.set, func(SSTable) {})
	w.cache = memtable.New(memtable.Config{
		Groups: 1, Owned: groups.Has, CacheBytes: cacheBytes, DirtyBytes: cacheBytes / 2, Log: slog.Default(),
	})
	w.cache.Attach(w.set)
	if w.table, err = w.cache.Table("values"); err != nil {
		t.Fatal(err)
	}
	return w
}

const testKeys = 10

// withPending returns a fixture whose newest values are in a pending SSTable. The database has
// older ones.
func withPending(t *testing.T, fs vfs.FS) *fixture {
	t.Helper()
	w := newFixture(t, 1<<20, fs)
	for len(w.database().pending) == 0 {
		if w.n == 10 {
			t.Fatal("no SSTable is pending")
		}
		if err := w.change(t, blob.SeparateFrom).persist(); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

func (w *fixture) database() *DB { return w.set.dbs[0] }

func testKey(n int) []byte { return fmt.Append(nil, "key-", n) }

// value returns the value of size bytes that all keys have in the current checkpoint.
func (w *fixture) value(size int) string { return strings.Repeat(string(rune('a'+w.n)), size) }

// change gives all keys another value, and ends with a barrier.
func (w *fixture) change(t *testing.T, size int) *flush {
	t.Helper()
	return w.changeSome(t, testKeys, size)
}

// changeSome is change for the first keys.
func (w *fixture) changeSome(t *testing.T, keys, size int) *flush {
	t.Helper()
	w.n++
	for n := range keys {
		if err := w.table.Put(0, testKey(n), []byte(w.value(size))); err != nil {
			t.Fatal(err)
		}
	}
	return w.freeze()
}

// flush is one checkpoint on its way into the database.
type flush struct {
	*fixture
	frozen     *memtable.Frozen
	checkpoint record.CheckpointID
	batch      *Batch
}

func (w *fixture) freeze() *flush {
	return &flush{fixture: w, frozen: w.cache.Freeze(memtable.Flush), checkpoint: w.n}
}

// persist writes and ingests the checkpoint. Another call continues where the last one failed.
func (s *flush) persist() (err error) {
	if s.batch == nil {
		s.batch, err = s.flusher.Write(context.Background(), s.frozen, s.checkpoint, filepath.Join(s.set.config.Dir, "chain"))
	}
	if err == nil {
		err = s.flusher.Ingest(context.Background(), s.batch)
	}
	if err == nil {
		s.frozen.Release()
	}
	return err
}

// failOnce persists a snapshot at the second attempt. The first cannot create the temporary SSTable
// with the given number among those to come.
func (w *fixture) failOnce(t *testing.T, s *flush, table int) {
	t.Helper()
	taken := filepath.Join(w.set.config.Dir, fmt.Sprintf("ingest-%d.sst", w.flusher.tries+table))
	if err := os.WriteFile(taken, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.persist(); !errors.Is(err, os.ErrExist) {
		t.Fatalf("the first try ends with %v", err)
	}
	if err := s.persist(); err != nil {
		t.Fatal(err)
	}
}

// dropIndex makes the database ingest all pending SSTables.
func (w *fixture) dropIndex() error { return w.flusher.dropIndex(context.Background(), w.database()) }

// TestLookupsWhileSSTablesAreIngested: a batch lookup sees the database as it was when the lookup
// began. It must still find the keys of a pending SSTable that the database ingests in the
// meantime.
func TestLookupsWhileSSTablesAreIngested(t *testing.T) {
	var w *fixture
	var armed atomic.Bool
	var takingUp sync.WaitGroup
	fs := errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind != errorfs.OpFileReadAt || !layout.IsBlob(op.Path) || !armed.CompareAndSwap(true, false) {
			return nil
		}
		var done atomic.Bool
		takingUp.Go(func() {
			defer done.Store(true)
			if err := w.dropIndex(); err != nil {
				t.Error(err)
			}
		})
		// It fails when somebody waits for the end of all look-ups.
		for files := w.database().blobs; !done.Load() && files.Readers.TryRLock(); runtime.Gosched() {
			files.Readers.RUnlock()
		}
		return nil
	}))
	w = withPending(t, fs)
	keys := make([]memtable.Lookup, testKeys)
	for n := range keys {
		keys[n].Key = testKey(n)
	}
	armed.Store(true)
	_, err := w.set.GetAll(0, keys, nil)
	takingUp.Wait()
	if err != nil || armed.Load() {
		t.Fatal("no blob file was read", err)
	}
	for _, k := range keys {
		if want := w.value(blob.SeparateFrom); string(k.Value) != want {
			t.Errorf("%s is %.10q…, want %.10q…", k.Key, k.Value, want)
		}
	}
}

// TestValuesBecomeSmallWhileTheDiskFails: when a table stops being separated, its pending SSTables
// are ingested before any other, however often that fails.
func TestValuesBecomeSmallWhileTheDiskFails(t *testing.T) {
	w := withPending(t, nil)
	if err := w.change(t, 10).persist(); err != nil {
		t.Fatal(err)
	}
	w.failOnce(t, w.change(t, 10), 1)
	for n := range testKeys {
		if got, _, err := w.set.Get(0, 0, testKey(n)); err != nil || string(got) != w.value(10) {
			t.Errorf("key %d is %q, %v, want %q", n, got, err, w.value(10))
		}
	}
}

// TestAnSSTableIsIngestedOnce, although it is already pending when the rest of its batch fails and
// the retry ingests all pending SSTables. A second ingestion would bring back entries that have
// expired since.
func TestAnSSTableIsIngestedOnce(t *testing.T) {
	w := withPending(t, nil)
	w.set.config.SSTableLimit = 16 // of which 6 may wait
	for len(w.database().pending) < 5 {
		if err := w.change(t, blob.SeparateFrom).persist(); err != nil {
			t.Fatal(err)
		}
	}
	others, err := w.cache.Table("others")
	if err != nil {
		t.Fatal(err)
	}
	if err := others.Put(0, []byte("key"), []byte("small")); err != nil { // in an SSTable of its own, which fails
		t.Fatal(err)
	}
	w.failOnce(t, w.change(t, blob.SeparateFrom), 2)

	w.table.Expire(math.MaxInt64)
	for range 2 { // at the first, what has expired may still wait
		w.n++
		if err := w.table.Put(0, []byte("another"), []byte(w.value(blob.SeparateFrom))); err != nil {
			t.Fatal(err)
		}
		if err := w.freeze().persist(); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.dropIndex(); err != nil {
		t.Fatal(err)
	}
	for n := range testKeys {
		if got, found, err := w.set.Get(0, 0, testKey(n)); found || err != nil {
			t.Errorf("key %d has expired and is %.10q…, %v", n, got, err)
		}
	}
}

// TestStampsSurvive blob garbage collection. Without them, TTL cleanup would read every value.
func TestStampsSurvive(t *testing.T) {
	w := withPending(t, nil)
	w.table.Expire(1)
	if err := w.change(t, blob.SeparateFrom).persist(); err != nil {
		t.Fatal(err)
	}
	first := w.database().blobs.Last()
	for some := testKeys - 1; some > 0; some-- { // so that each file has one value in use, and all take too much
		if err := w.changeSome(t, some, blob.SeparateFrom).persist(); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.dropIndex(); err != nil {
		t.Fatal(err)
	}
	err := w.database().scan(layout.AppendPrefix(nil, 0, 0), layout.UpperBound(0, 0), func(key, entry []byte) error {
		r, _ := blob.ParseReference(entry)
		if r.File <= first || len(r.Stamp) == 0 {
			t.Errorf("%s lies in file %d and has the stamp %x, want a file after %d and a stamp",
				key[layout.PrefixSize:], r.File, r.Stamp, first)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestAFailedTryLeavesNoValues: the disk may be full, and the next one needs the room.
func TestAFailedTryLeavesNoValues(t *testing.T) {
	var armed atomic.Bool
	w := withPending(t, errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpLink && layout.IsBlob(op.Path) && armed.CompareAndSwap(true, false) {
			return syscall.ENOSPC
		}
		return nil
	})))
	before := w.database().blobs.Names()
	s := w.change(t, blob.SeparateFrom)
	armed.Store(true)
	if err := s.persist(); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("the first try ends with %v", err)
	}
	if after := w.database().blobs.Names(); len(after) != len(before) {
		t.Errorf("the store has %v, and had %v before", after, before)
	}
	if err := s.persist(); err != nil {
		t.Fatal(err)
	}
	for n := range testKeys {
		if got, _, err := w.table.Get(0, testKey(n)); err != nil || string(got) != w.value(blob.SeparateFrom) {
			t.Fatalf("%s is %.10q, %v", testKey(n), got, err)
		}
	}
}
