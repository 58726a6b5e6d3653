package statestore_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/storetest"
)

const rescaleGroups = 16

// crew is the subtasks of one operator, beside what they should hold.
type crew struct {
	testing.TB
	dir     string
	files   *linkedFiles
	options statestore.Options
	// owner gives the subtask of a key group.
	owner   func(record.KeyGroup) int
	stores  []*statestore.Store
	tables  []string // in the order in which subtasks open them
	runs    int
	n       record.CheckpointID
	model   map[string]string
	handles []record.StateHandle
	journal *statestore.Journal
}

func newCrew(t testing.TB) *crew {
	dir := t.TempDir()
	return &crew{TB: t, dir: dir, files: newLinkedFiles(t, filepath.Join(dir, "store")),
		options: statestore.Options{CacheBytes: 1 << 20},
		tables:  []string{"a", "b"}, model: map[string]string{}}
}

// start stops the subtasks, and starts the given number from the last checkpoint. Each gets a range
// of key groups. With spread, the groups are assigned round-robin.
func (c *crew) start(subtasks int, spread bool) {
	c.Helper()
	c.owner = func(g record.KeyGroup) int { return int(g) * subtasks / rescaleGroups }
	if spread {
		c.owner = func(g record.KeyGroup) int { return int(g) % subtasks }
	}
	if err := c.tryStart(subtasks); err != nil {
		c.Fatal(err)
	}
}

func (c *crew) tryStart(subtasks int) error {
	c.stop()
	c.runs++
	c.journal = newJournal(c.n+1, c.files, c.dir, fmt.Sprintf("run-%d", c.runs))
	for i := range subtasks {
		o := c.options
		o.Dir, o.Groups, o.Subtask, o.Operator, o.Run =
			filepath.Join(c.dir, fmt.Sprint(i)), rescaleGroups, i, "count", fmt.Sprintf("run-%d", c.runs)
		s, err := statestore.Open(context.Background(), o, c.handles, c.files,
			func(g record.KeyGroup) bool { return c.owner(g) == i })
		if err != nil {
			return err
		}
		c.stores = append(c.stores, s)
		for _, name := range c.tables {
			if _, err := s.Table(name); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *crew) stop() {
	c.Helper()
	for _, s := range c.stores {
		if err := s.Close(); err != nil {
			c.Fatal(err)
		}
	}
	c.stores = nil
}

// at is where a key lies. The first letter of a key is its table.
func (c *crew) at(key string) (*statestore.Table, record.KeyGroup, []byte) {
	g := record.GroupOf([]byte(key), rescaleGroups)
	table, err := c.stores[c.owner(g)].Table(key[:1])
	if err != nil {
		c.Fatal(err)
	}
	return table, g, []byte(key)
}

func (c *crew) put(key, value string) {
	c.Helper()
	table, g, k := c.at(key)
	var err error
	if value == "" {
		err = table.Delete(g, k)
		delete(c.model, key)
	} else {
		err = table.Put(g, k, []byte(value))
		c.model[key] = value
	}
	if err != nil {
		c.Fatal(err)
	}
}

func (c *crew) checkpoint() {
	c.Helper()
	c.n++
	c.handles = nil
	for _, s := range c.stores {
		h, err := s.Freeze(c.n).Persist(context.Background(), c.files)
		if err != nil {
			c.Fatal(err)
		}
		c.handles = append(c.handles, h)
		if err := errors.Join(s.Committed(c.n), s.Tidy()); err != nil {
			c.Fatal(err)
		}
	}
	var err error
	if c.handles, err = c.journal.Append(c.Context(), c.n, c.handles); err != nil {
		c.Fatal(err)
	}
	c.find()
}

// find looks some keys up in the last checkpoint, without restoring it.
func (c *crew) find() {
	c.Helper()
	o := statestore.Options{Groups: rescaleGroups, Operator: "count"}
	keys := slices.Collect(maps.Keys(c.model)) // in any order
	for _, key := range keys[:min(len(keys), 5)] {
		got, _, err := statestore.Find(c.Context(), o, c.handles, c.files, key[:1],
			record.GroupOf([]byte(key), rescaleGroups), []byte(key))
		if err != nil || string(got) != c.model[key] {
			c.Fatalf("%s is %.20q in checkpoint %d, %v, want %.20q", key, got, c.n, err, c.model[key])
		}
	}
}

// compare looks at all keys that there ever were.
func (c *crew) compare(keys int) {
	c.Helper()
	for n := range keys {
		for _, table := range c.tables {
			key := fmt.Sprintf("%s-%d", table, n)
			t, g, k := c.at(key)
			got, found, err := t.Get(g, k)
			if want, ok := c.model[key]; err != nil || found != ok || string(got) != want {
				c.Fatalf("run %d of %d subtasks: %s has %d bytes (found %v, %v), want %d (%v)",
					c.runs, len(c.stores), key, len(got), found, err, len(want), ok)
			}
		}
	}
}

// TestRescaleWritesNothingAgain checks that the first checkpoints after rescaling reuse the earlier
// SSTables.
func TestRescaleWritesNothingAgain(t *testing.T) {
	c := newCrew(t)
	c.options = statestore.WithBases(c.options)
	c.options.DeltaBytes = 1
	c.start(2, false)
	for n := range 200 {
		c.put(fmt.Sprintf("a-%d", n), strings.Repeat("v", 1000))
	}
	c.checkpoint()
	tables := map[string]bool{}
	for _, h := range c.handles {
		for _, b := range h.Blobs {
			tables[b.Digest] = true
		}
	}
	c.options.DeltaBytes = 0
	for _, subtasks := range []int{4, 2, 3, 1} {
		c.start(subtasks, false)
		c.put("b-1", fmt.Sprint(subtasks))
		before := c.files.bytes.Load()
		c.checkpoint()
		if more := c.files.bytes.Load() - before; more > 2000 {
			t.Errorf("with %d subtasks: one small change made the next checkpoint write %d bytes", subtasks, more)
		}
		for _, h := range c.handles {
			for i, p := range h.Paths {
				if strings.HasSuffix(p, ".sst") && !tables[h.Blobs[i].Digest] {
					t.Errorf("with %d subtasks: table %s is new", subtasks, p)
				}
			}
		}
	}
	c.compare(200)
	c.stop()
}

// TestABaseOfADatabaseWithoutChanges, which has had none since it was opened, restores as those of the others do.
func TestABaseOfADatabaseWithoutChanges(t *testing.T) {
	c := newCrew(t)
	plain := c.options
	c.options = statestore.WithBases(plain)
	c.options.DeltaBytes = 1
	c.start(2, false)
	for n := range 100 {
		c.put(fmt.Sprintf("a-%d", n), "old")
	}
	c.checkpoint()
	idle := c.owner
	c.options = statestore.WithLayers(plain, 2)
	c.options.DeltaBytes = 1
	c.start(1, false)
	bases := 0
	for round := range 4 {
		for n := range 100 {
			if key := fmt.Sprintf("a-%d", n); idle(record.GroupOf([]byte(key), rescaleGroups)) == 0 {
				c.put(key, fmt.Sprint("new ", round))
			}
		}
		c.checkpoint()
		if c.stores[0].AwaitBase() {
			bases++
		}
	}
	if bases == 0 {
		t.Error("there was no base")
	}
	c.start(1, false)
	c.compare(100)
	c.stop()
}

// TestFailedStartsLeaveNoPile: each begins with all files of the state, and clears away those of the ones before.
func TestFailedStartsLeaveNoPile(t *testing.T) {
	c := newCrew(t)
	c.options.DeltaBytes = 1
	c.start(1, false)
	const size = 4 << 20
	noise, value := rand.NewChaCha8([32]byte{}), make([]byte, size/64) // which does not compress
	for n := range 64 {
		_, _ = noise.Read(value)
		c.put(fmt.Sprintf("a-%d", n), string(value))
	}
	c.checkpoint()
	c.stop()
	c.files.apart = true // files are copied
	if err := os.RemoveAll(filepath.Join(c.dir, "0")); err != nil {
		t.Fatal(err)
	}
	faulty := statestore.WithFS(c.options, errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if strings.HasPrefix(filepath.Base(op.Path), "MANIFEST") {
			return syscall.EIO
		}
		return nil
	})))
	plain := c.options
	c.options = faulty
	for range 8 {
		if err := c.tryStart(1); err == nil {
			t.Fatal("the start did not fail")
		}
		c.stores = nil
	}
	var bytes int64
	err := filepath.WalkDir(filepath.Join(c.dir, "0"), func(_ string, e os.DirEntry, err error) error {
		if info, failed := e.Info(); err == nil && failed == nil && !e.IsDir() {
			bytes += info.Size()
		}
		return err
	})
	if err != nil || bytes > 5*size { // those of two starts, each with links
		t.Errorf("%d bytes are left of a state of %d, %v", bytes, size, err)
	}
	c.options = plain
	c.start(1, false)
	c.compare(64)
	c.stop()
}

// TestRescaleOfManyDatabases: what is more than a store may have, or has its tables in another order, is copied.
func TestRescaleOfManyDatabases(t *testing.T) {
	for _, reorder := range []bool{false, true} {
		c := newCrew(t)
		c.options = statestore.WithBases(c.options)
		c.options.DeltaBytes = 1
		subtasks := 12
		if reorder {
			subtasks = 2
		}
		c.start(subtasks, true)
		for n := range 100 {
			c.put(fmt.Sprintf("a-%d", n), "old")
			c.put(fmt.Sprintf("b-%d", n), "old")
		}
		c.checkpoint()
		if reorder { // the second subtask alone starts from scratch, with its tables the other way round
			first := c.handles[0]
			c.handles = nil
			c.tables = []string{"b", "a"}
			c.start(subtasks, true)
			for n := range 100 {
				c.put(fmt.Sprintf("a-%d", n), "new")
				c.put(fmt.Sprintf("b-%d", n), "newer")
			}
			c.checkpoint()
			for key := range c.model {
				if c.owner(record.GroupOf([]byte(key), rescaleGroups)) == 0 {
					c.model[key] = "old"
				}
			}
			c.handles[0] = first
		}
		c.start(1, false)
		c.compare(100)
		c.checkpoint()
		if got := len(c.handles[0].Databases); got > 8 {
			t.Errorf("%d databases in one store", got)
		}
		c.start(3, false)
		c.compare(100)
		c.stop()
	}
}

// TestACopyIsWrittenInFewTables: what is copied and larger than memory goes to the database in
// large pieces. One for each entry would take hours.
func TestACopyIsWrittenInFewTables(t *testing.T) {
	c := newCrew(t)
	c.options.Backend = statestore.FS
	c.start(2, false)
	for n := range 8000 {
		c.put(fmt.Sprintf("a-%d", n), strings.Repeat("v", 500))
	}
	c.checkpoint()
	var tables atomic.Int64
	c.options = statestore.WithFS(statestore.Options{CacheBytes: 1 << 20},
		errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate && strings.HasPrefix(filepath.Base(op.Path), "ingest-") {
				tables.Add(1)
			}
			return nil
		})))
	c.start(1, false)
	if got := tables.Load(); got < 4 || got > 64 {
		t.Errorf("4 MB of entries were written in %d tables", got)
	}
	c.compare(8000)
	c.stop()
}

// TestAFolderThatIsRemovedUnderAStore fails that store, and is no obstacle for the next start.
func TestAFolderThatIsRemovedUnderAStore(t *testing.T) {
	c := newCrew(t)
	c.start(1, false)
	c.put("a-1", "old")
	c.checkpoint()
	dir := filepath.Join(c.dir, "0")
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	_, err := c.stores[0].Freeze(2).Persist(t.Context(), c.files)
	if !errors.Is(err, statestore.ErrBroken) || c.stores[0].Err() == nil {
		t.Fatalf("got %v, want a failed store", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "left-by-the-store"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.start(1, false)
	c.compare(2)
	c.stop()
}

// TestForeignEntriesStayGone: a database that was shared has old entries of key groups that another
// subtask went on with. They are not seen when those groups come back from elsewhere.
func TestForeignEntriesStayGone(t *testing.T) {
	c := newCrew(t)
	c.options = statestore.WithBases(c.options)
	c.options.DeltaBytes = 1
	c.start(1, false)
	for n := range 100 {
		c.put(fmt.Sprintf("a-%d", n), "old")
	}
	c.checkpoint()
	c.options.DeltaBytes = 0
	c.start(2, false)
	c.checkpoint()
	first := c.handles[0]
	c.options.Backend = statestore.FS
	c.start(2, false)
	for n := range 100 {
		if key := fmt.Sprintf("a-%d", n); c.owner(record.GroupOf([]byte(key), rescaleGroups)) == 1 {
			c.put(key, "")
		}
	}
	c.put("b-1", "left")
	c.checkpoint()
	if g := record.GroupOf([]byte("b-1"), rescaleGroups); c.owner(g) == 0 {
		delete(c.model, "b-1")
	}
	c.handles[0] = first
	c.options.Backend = statestore.Pebble
	c.start(1, false)
	for n := range 1000 { // memory gives up what it knows
		c.put(fmt.Sprintf("a-%d", 1000+n), strings.Repeat("v", 3000))
		if n%100 == 0 {
			c.checkpoint()
		}
	}
	c.compare(100)
	c.stop()
}

// TestForeignEntriesStayGoneFromCheckpoints too: the files of the chain have them still, when their
// key groups come back to the database alone.
func TestForeignEntriesStayGoneFromCheckpoints(t *testing.T) {
	c := newCrew(t)
	plain := c.options
	c.options = statestore.WithBases(plain)
	c.options.DeltaBytes = 1
	c.start(1, false)
	for n := range 100 {
		c.put(fmt.Sprintf("a-%d", n), "old")
	}
	c.checkpoint()
	c.options = plain
	c.start(2, false)
	c.checkpoint()
	for key := range c.model {
		if c.owner(record.GroupOf([]byte(key), rescaleGroups)) == 1 {
			delete(c.model, key) // as if they had all been deleted elsewhere, which leaves nothing of their key groups
		}
	}
	c.handles = c.handles[:1]
	c.start(1, false)
	c.compare(100) // which makes them known to the tables
	c.put("b-1", "new")
	c.checkpoint()
	c.start(1, false)
	c.compare(100)
	c.stop()
}

// TestFailuresInARestore lets each step fail in turn, of Pebble's files and of those that come from
// the checkpoint store. What is left in the directories does not disturb the next try.
func TestFailuresInARestore(t *testing.T) {
	c := newCrew(t)
	c.options.DeltaBytes = 5000
	c.start(3, false)
	for n := range 100 {
		c.put(fmt.Sprintf("a-%d", n), strings.Repeat("v", 300))
		if n%20 == 0 {
			c.checkpoint()
		}
	}
	c.put("a-7", "")
	c.checkpoint()
	c.stop()
	var left atomic.Int64
	step := func() error {
		if left.Add(-1) == 0 {
			return syscall.EIO
		}
		return nil
	}
	faulty := errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(errorfs.Op) error { return step() }))
	plain, failures := c.options, 0
	for at := int64(1); ; at += 1 + at/8 {
		left.Store(at)
		c.options, c.files.fault = statestore.WithFS(plain, faulty), step
		err := c.tryStart(2)
		passed := left.Load() > 0
		left.Store(0)
		for _, s := range c.stores {
			_ = s.Close() // what a failed store answers here is of no interest
		}
		c.stores, c.options, c.files.fault = nil, plain, nil
		if err != nil {
			failures++
		}
		c.start(2, false)
		c.compare(100)
		if passed {
			break
		}
	}
	if failures < 10 {
		t.Errorf("%d of the restores failed: the faults are not where they should be", failures)
	}
	c.stop()
}

// linkedFiles is a checkpoint store in a directory, on the disk of the state.
type linkedFiles struct {
	dir   string
	bytes atomic.Int64 // uploaded, of files that were not there
	fault func() error
	apart bool // as if it were on another disk
	storetest.Files
}

func newLinkedFiles(t testing.TB, dir string) *linkedFiles {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return &linkedFiles{dir: dir}
}

func (f *linkedFiles) path(name string) string {
	return filepath.Join(f.dir, strings.ReplaceAll(name, "/", "_"))
}

// Upload implements statestore.Uploader.
func (f *linkedFiles) Upload(ctx context.Context, name, path string) (record.Blob, error) {
	blob, err := f.Files.Upload(ctx, name, path)
	if err != nil {
		return blob, err
	}
	if err = os.Link(path, f.path(name)); err == nil {
		f.bytes.Add(blob.Size)
	} else if errors.Is(err, os.ErrExist) {
		err = nil
	}
	return blob, err
}

// Download implements statestore.Fetcher.
func (f *linkedFiles) Download(ctx context.Context, blob record.Blob, path string) error {
	if f.fault != nil && f.fault() != nil {
		return syscall.EIO
	}
	return f.Files.Download(ctx, blob, path)
}

// Link implements statestore.Fetcher.
func (f *linkedFiles) Link(_ context.Context, blob record.Blob, path string) (bool, error) {
	if f.fault != nil && f.fault() != nil {
		return false, syscall.EIO
	}
	if f.apart {
		return false, nil
	}
	err := os.Link(f.path(blob.Name), path)
	return err == nil, err
}

// Open implements statestore.Files.
func (f *linkedFiles) Open(_ context.Context, blob record.Blob) (io.ReadCloser, error) {
	return os.Open(f.path(blob.Name))
}

// OpenAt implements statestore.Files.
func (f *linkedFiles) OpenAt(_ context.Context, blob record.Blob) (statestore.File, error) {
	return os.Open(f.path(blob.Name))
}

// TestSeveralDatabasesLeaveMemoryForTables, as one does, however many large values they have.
func TestSeveralDatabasesLeaveMemoryForTables(t *testing.T) {
	c := newCrew(t)
	c.options.DeltaBytes = 1
	c.start(8, false)
	large := strings.Repeat(".", 256)
	for n := range 100 {
		c.put(fmt.Sprintf("a-%d", n), large)
	}
	c.checkpoint()
	c.options.DeltaBytes, c.options.DirtyBytes = 0, 4<<20
	c.start(1, false)
	for n := range 50_000 {
		c.put(fmt.Sprintf("a-%d", n), large)
		if c.stores[0].Filling() {
			c.checkpoint()
		}
		if left := c.stores[0].MemoryForTables(); left < c.options.CacheBytes/3 {
			t.Fatalf("after %d keys %d KiB of %d are left", n, left>>10, c.options.CacheBytes>>10)
		}
	}
	c.stop()
}
