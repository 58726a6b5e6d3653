package statestore

import (
	"context"
	"errors"
	"fmt"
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

// forgetful is a checkpoint store from which nothing is ever read.
type forgetful struct{}

func (forgetful) Upload(_ context.Context, name, _ string) (record.Blob, error) {
	return record.Blob{Digest: name}, nil
}

// weighing is forgetful, and says how large files are.
type weighing struct{}

func (weighing) Upload(_ context.Context, name, path string) (record.Blob, error) {
	info, err := os.Stat(path)
	if err != nil {
		return record.Blob{}, err
	}
	return record.Blob{Digest: name, Size: info.Size()}, nil
}

// waiting is a store with the values of some keys in layers that wait for the database, which has older ones.
type waiting struct {
	*Store
	table *memtable.Table
	n     record.CheckpointID
}

// openLayered opens a store of one key group, whose snapshots are layers, with a table.
func openLayered(t *testing.T, cache int64, fs vfs.FS) (*Store, *memtable.Table) {
	t.Helper()
	o := Options{Dir: filepath.Join(t.TempDir(), "state"), CacheBytes: cache, DeltaBytes: 1, Groups: 1, Operator: "count", Run: "run", fs: fs}
	s, err := Open(context.Background(), o, nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	table, err := s.Table("values")
	if err != nil {
		t.Fatal(err)
	}
	return s, table
}

const waitingKeys = 10

func newWaiting(t *testing.T, fs vfs.FS) *waiting {
	t.Helper()
	w := &waiting{}
	w.Store, w.table = openLayered(t, 1<<20, fs)
	for len(w.database().pending) == 0 {
		if w.n == 10 {
			t.Fatal("no layer waits")
		}
		if err := w.change(t, blob.SeparateFrom).persist(); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

func (w *waiting) tier() *tier         { return w.backend.(*tier) }
func (w *waiting) database() *database { return w.tier().databases[0] }

func waitingKey(n int) []byte { return fmt.Append(nil, "key-", n) }

// value is that of all keys as of a checkpoint, if it has so many bytes.
func (w *waiting) value(size int) string { return strings.Repeat(string(rune('a'+w.n)), size) }

// change gives all keys another value, and ends with a barrier.
func (w *waiting) change(t *testing.T, size int) *waitingSnapshot {
	t.Helper()
	return w.changeSome(t, waitingKeys, size)
}

// changeSome is change for the first keys.
func (w *waiting) changeSome(t *testing.T, keys, size int) *waitingSnapshot {
	t.Helper()
	w.n++
	for n := range keys {
		if err := w.table.Put(0, waitingKey(n), []byte(w.value(size))); err != nil {
			t.Fatal(err)
		}
	}
	return &waitingSnapshot{w.Freeze(w.n)}
}

type waitingSnapshot struct{ *Snapshot }

func (s waitingSnapshot) persist() error {
	_, err := s.Persist(context.Background(), forgetful{})
	return err
}

// failOnce persists a snapshot at the second try: the first cannot make the table for the database that has this number among those to come.
func (w *waiting) failOnce(t *testing.T, s *waitingSnapshot, table int) {
	t.Helper()
	taken := filepath.Join(w.options.Dir, fmt.Sprintf("ingest-%d.sst", w.tier().tries+table))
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

// takeUpAll has the database take up all layers that wait.
func (w *waiting) takeUpAll() error {
	return w.tier().takeUpAll(context.Background(), w.database(), &Snapshot{store: w.Store})
}

// TestLookUpsWhileLayersAreTakenUp: a look-up of many keys sees the database as it was when it began. What it does not have of a layer must be found
// until the end, though the database takes that up meanwhile.
func TestLookUpsWhileLayersAreTakenUp(t *testing.T) {
	var w *waiting
	var armed atomic.Bool
	var takingUp sync.WaitGroup
	fs := errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind != errorfs.OpFileReadAt || !layout.IsBlob(op.Path) || !armed.CompareAndSwap(true, false) {
			return nil
		}
		var done atomic.Bool
		takingUp.Go(func() {
			defer done.Store(true)
			if err := w.takeUpAll(); err != nil {
				t.Error(err)
			}
		})
		for files := w.database().values; !done.Load() && files.Readers.TryRLock(); runtime.Gosched() { // it fails when somebody waits for the end of all look-ups
			files.Readers.RUnlock()
		}
		return nil
	}))
	w = newWaiting(t, fs)
	keys := make([]memtable.Lookup, waitingKeys)
	for n := range keys {
		keys[n].Key = waitingKey(n)
	}
	armed.Store(true)
	_, err := w.tier().GetAll(0, keys, nil)
	takingUp.Wait()
	if err != nil || armed.Load() {
		t.Fatal("no file of values was read", err)
	}
	for _, k := range keys {
		if want := w.value(blob.SeparateFrom); string(k.Value) != want {
			t.Errorf("%s is %.10q…, want %.10q…", k.Key, k.Value, want)
		}
	}
}

// TestValuesBecomeSmallWhileTheDiskFails: the layers of a table that has no large values any more are taken up before others, however often that fails.
func TestValuesBecomeSmallWhileTheDiskFails(t *testing.T) {
	w := newWaiting(t, nil)
	if err := w.change(t, 10).persist(); err != nil {
		t.Fatal(err)
	}
	w.failOnce(t, w.change(t, 10), 1)
	for n := range waitingKeys {
		if got, _, err := w.tier().Get(0, 0, waitingKey(n)); err != nil || string(got) != w.value(10) {
			t.Errorf("key %d is %q, %v, want %q", n, got, err, w.value(10))
		}
	}
}

// TestALayerIsTakenUpOnce, though it waits by the time that the rest of its snapshot fails, and the second try has the database take up all that
// waits: a second time it would bring back what has expired since.
func TestALayerIsTakenUpOnce(t *testing.T) {
	w := newWaiting(t, nil)
	w.tier().options.layers = 16 // of which 6 may wait
	for len(w.database().pending) < 5 {
		if err := w.change(t, blob.SeparateFrom).persist(); err != nil {
			t.Fatal(err)
		}
	}
	others, err := w.Table("others")
	if err != nil {
		t.Fatal(err)
	}
	if err := others.Put(0, []byte("key"), []byte("small")); err != nil { // in a layer of its own, which fails
		t.Fatal(err)
	}
	w.failOnce(t, w.change(t, blob.SeparateFrom), 2)

	w.table.Expire(math.MaxInt64)
	for range 2 { // at the first, what has expired may still wait
		w.n++
		if err := w.table.Put(0, []byte("another"), []byte(w.value(blob.SeparateFrom))); err != nil {
			t.Fatal(err)
		}
		if err := (waitingSnapshot{w.Freeze(w.n)}).persist(); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.takeUpAll(); err != nil {
		t.Fatal(err)
	}
	for n := range waitingKeys {
		if got, found, err := w.tier().Get(0, 0, waitingKey(n)); found || err != nil {
			t.Errorf("key %d has expired and is %.10q…, %v", n, got, err)
		}
	}
}

// TestStampsSurvive where layers take over the values of others: without them, looking for what has expired reads each value.
func TestStampsSurvive(t *testing.T) {
	w := newWaiting(t, nil)
	w.table.Expire(1)
	if err := w.change(t, blob.SeparateFrom).persist(); err != nil {
		t.Fatal(err)
	}
	first := w.database().values.Last()
	for some := waitingKeys - 1; some > 0; some-- { // so that each file has one value in use, and all take too much
		if err := w.changeSome(t, some, blob.SeparateFrom).persist(); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.takeUpAll(); err != nil {
		t.Fatal(err)
	}
	err := w.database().scan(layout.AppendPrefix(nil, 0, 0), layout.UpperBound(0, 0), func(key, entry []byte) error {
		r, _ := blob.ParseReference(entry)
		if r.File <= first || len(r.Stamp) == 0 {
			t.Errorf("%s lies in file %d and has the stamp %x, want a file after %d and a stamp", key[layout.PrefixSize:], r.File, r.Stamp, first)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestABaseBesideLayersThatWait comes when the layers of small values take more than a base: large values beside them must not put it off until the layers
// are too many.
func TestABaseBesideLayersThatWait(t *testing.T) {
	w := newWaiting(t, vfs.Default)
	small, err := w.Store.Table("seen")
	if err != nil {
		t.Fatal(err)
	}
	for w.tier().next == nil {
		if w.n == 60 {
			t.Fatal("no base after 60 checkpoints")
		}
		for n := range 1000 {
			if err := small.Put(0, waitingKey(n), fmt.Append(nil, w.n)); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := w.change(t, blob.SeparateFrom).Persist(t.Context(), weighing{}); err != nil {
			t.Fatal(err)
		}
	}
}

// TestAFailedTryLeavesNoValues: the disk may be full, and the next one needs the room.
func TestAFailedTryLeavesNoValues(t *testing.T) {
	var armed atomic.Bool
	w := newWaiting(t, errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpLink && layout.IsBlob(op.Path) && armed.CompareAndSwap(true, false) {
			return syscall.ENOSPC
		}
		return nil
	})))
	before := w.database().values.Names()
	s := w.change(t, blob.SeparateFrom)
	armed.Store(true)
	if err := s.persist(); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("the first try ends with %v", err)
	}
	if after := w.database().values.Names(); len(after) != len(before) {
		t.Errorf("the store has %v, and had %v before", after, before)
	}
	if err := s.persist(); err != nil {
		t.Fatal(err)
	}
	for n := range waitingKeys {
		if got, _, err := w.table.Get(0, waitingKey(n)); err != nil || string(got) != w.value(blob.SeparateFrom) {
			t.Fatalf("%s is %.10q, %v", waitingKey(n), got, err)
		}
	}
}
