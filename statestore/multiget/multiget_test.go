package multiget_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/statestore/multiget"
)

// bed is a database in memory, with blocks and tables so small that a few keys have many of both.
// It implements multiget.Files.
type bed struct {
	t       *testing.T
	db      *pebble.DB
	options *pebble.Options
	reader  *multiget.Reader
	// gone is how many of the next files cannot be opened; afterRead, where it is set, may damage what was read.
	gone      int
	afterRead func([]byte)

	open, reads, damaged atomic.Int64
}

type quiet struct{ pebble.Logger }

func (quiet) Infof(string, ...any) {}

func newBed(t *testing.T, cacheBytes int64, compacts bool) *bed {
	cache := pebble.NewCache(cacheBytes)
	defer cache.Unref()
	o := &pebble.Options{
		FS: vfs.NewMem(), Cache: cache, DisableWAL: true, FormatMajorVersion: pebble.FormatNewest,
		Logger:                quiet{pebble.DefaultLogger},
		L0CompactionThreshold: 12, LBaseMaxBytes: 4 << 10, MemTableSize: 64 << 10, DisableAutomaticCompactions: !compacts,
		DisableTableStats: true, // collecting them would delay the deletion of compacted tables
	}
	for i := range o.Levels {
		o.Levels[i] = pebble.LevelOptions{BlockSize: 256, IndexBlockSize: 128, FilterPolicy: bloom.FilterPolicy(10)}
		o.TargetFileSizes[i] = 4 << 10
	}
	o.EnsureDefaults()
	b := &bed{t: t, options: o}
	b.reader = multiget.New(o, b, multiget.NewPins(o.Cache))
	var err error
	b.db, err = pebble.Open("", o)
	b.must(err)
	t.Cleanup(func() {
		b.must(errors.Join(b.db.Close(), b.reader.Close()))
		if n := b.open.Load(); n != 0 {
			t.Errorf("%d files are open in the end", n)
		}
	})
	return b
}

func (b *bed) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *bed) Open(name string) (multiget.File, int64, error) {
	if b.gone > 0 {
		b.gone--
		return nil, 0, fs.ErrNotExist
	}
	f, err := b.options.FS.Open(name)
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	var content bytes.Buffer
	size, err := content.ReadFrom(f)
	b.open.Add(1)
	return file{b, bytes.NewReader(content.Bytes())}, size, err
}

func (b *bed) Damaged(string, error) { b.damaged.Add(1) }

type file struct {
	*bed
	content *bytes.Reader
}

func (f file) ReadAt(p []byte, at int64) (int, error) {
	f.reads.Add(1)
	n, err := f.content.ReadAt(p, at)
	if f.afterRead != nil {
		f.afterRead(p)
	}
	return n, err
}

func (f file) Close() error {
	f.open.Add(-1)
	return nil
}

// write has the database ingest a table.
func (b *bed) write(fill func(*sstable.Writer) error) {
	f, err := b.options.FS.Create("next", vfs.WriteCategoryUnspecified)
	b.must(err)
	w := sstable.NewWriter(objstorageprovider.NewFileWritable(f), b.options.MakeWriterOptions(0, b.db.TableFormat()))
	b.must(errors.Join(fill(w), w.Close()))
	b.must(b.db.Ingest(b.t.Context(), []string{"next"}))
}

// ingest changes keys, and deletes those without a value.
func (b *bed) ingest(changes map[string]string) {
	b.write(func(w *sstable.Writer) (err error) {
		for _, key := range slices.Sorted(maps.Keys(changes)) {
			if value := changes[key]; value == "" {
				err = errors.Join(err, w.Delete([]byte(key)))
			} else {
				err = errors.Join(err, w.Set([]byte(key), []byte(value)))
			}
		}
		return err
	})
}

// compact merges all tables, and waits until the old ones are deleted.
func (b *bed) compact() {
	b.must(b.db.Compact(b.t.Context(), []byte("0"), []byte("a"), false))
	b.db.TestOnlyWaitForCleaning()
}

func (b *bed) get(names []string) (map[string]string, error) {
	keys, got := make([]multiget.Key, len(names)), map[string]string{}
	for i, name := range names {
		keys[i] = multiget.Key{Bytes: []byte(name), ID: i}
	}
	return got, b.reader.Get(b.db, keys, func(k multiget.Key, value []byte) error {
		got[names[k.ID]] += string(value) // a second answer shows
		return nil
	})
}

// expect looks keys up, again where one compaction after the other has come between.
func (b *bed) expect(names []string, want map[string]string) {
	got, err := b.get(names)
	for errors.Is(err, fs.ErrNotExist) {
		got, err = b.get(names)
	}
	for _, name := range names {
		if value, found := got[name]; err != nil || value != want[name] || found != (value != "") {
			b.t.Errorf("key %s is %q (found: %v), want %q: %v", name, value, found, want[name], err)
			return
		}
	}
}

// numbers are keys in their order, of which many are the beginning of others.
func numbers(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint(i))
	}
	slices.Sort(names)
	return names
}

func all(names []string, value string) map[string]string {
	values := map[string]string{}
	for _, name := range names {
		values[name] = value
	}
	return values
}

// TestAgainstAMap: values, deletions and excised ranges at random, read by two at once while Pebble
// compacts, with room in the cache and with none.
func TestAgainstAMap(t *testing.T) {
	names := numbers(1500)
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			b, r, model := newBed(t, int64(seed%2)<<22, seed%3 > 0), rand.New(rand.NewPCG(seed, 0)), map[string]string{}
			for step := 0; step < 60 && !t.Failed(); step++ {
				from := r.IntN(len(names) - 1)
				span := names[from : from+1+r.IntN(len(names)-from-1)]
				changes := map[string]string{}
				if r.IntN(8) == 0 {
					span = span[:len(span)/4+1]
					changes = all(span, "")
					b.must(b.db.Excise(t.Context(), pebble.KeyRange{Start: []byte(span[0]), End: []byte(names[from+len(span)])}))
				} else {
					for i := range 1 + r.IntN(400) {
						changes[span[r.IntN(len(span))]] = []string{"", fmt.Sprint(step, "-", i)}[min(1, r.IntN(5))]
					}
					b.ingest(changes)
				}
				maps.Copy(model, changes)
				var readers sync.WaitGroup
				readers.Go(func() { b.expect(names, model) })
				b.expect(span, model)
				readers.Wait()
			}
		})
	}
}

// TestAKeyCostsOneBlock: not one for each table that had it, and none where filters tell that it is absent.
func TestAKeyCostsOneBlock(t *testing.T) {
	b, names := newBed(t, 4<<20, false), numbers(1000)
	for version := range 5 {
		b.ingest(all(names, fmt.Sprint(version)))
	}
	for key, want := range map[string]int64{"500": 1, "500-absent": 0} {
		b.expect([]string{key}, all(names, "4")) // reads indexes and filters
		b.reads.Store(0)
		b.expect([]string{key}, all(names, "4"))
		if got := b.reads.Load(); got != want {
			t.Errorf("key %s takes %d reads, want %d", key, got, want)
		}
	}
}

func TestAFilterLargerThanAShardOfTheCacheIsNotReadForEachLookup(t *testing.T) {
	b := newBed(t, 128<<10, false) // the memtable leaves four shards of 16 KiB
	values := all(numbers(20_000), "stored")
	b.ingest(values)
	for range 3 {
		b.reads.Store(0)
		b.expect([]string{"500-absent"}, values)
	}
	if got := b.reads.Load(); got != 0 {
		t.Errorf("the third lookup takes %d reads", got)
	}
	b.expect(numbers(20_000), values)
}

// TestTablesThatAreCompactedAway are closed, and a look-up that comes too late for one does not
// answer from those beneath.
func TestTablesThatAreCompactedAway(t *testing.T) {
	b, names := newBed(t, 4<<20, false), numbers(100)
	b.ingest(all(names, "old"))
	b.expect(names, all(names, "old"))
	b.ingest(all(names, "new"))
	b.gone = 1000
	if got, err := b.get(names); !errors.Is(err, fs.ErrNotExist) || len(got) > 0 {
		t.Errorf("%v: %v", err, got)
	}
	b.gone = 1
	if got, err := b.get(names); err != nil || !maps.Equal(got, all(names, "new")) {
		t.Errorf("at the second try: %v: %v", err, got)
	}
	b.compact()
	if n := b.open.Load(); n != 0 || b.damaged.Load() > 0 {
		t.Errorf("%d files that are gone are open, %d are said to be damaged", n, b.damaged.Load())
	}
	b.expect(names, all(names, "new"))
}

// TestDamageIsTold, whichever of the reads of a look-up has it.
func TestDamageIsTold(t *testing.T) {
	names := numbers(100)
	for bad := int64(1); ; bad++ {
		b := newBed(t, 4<<20, false)
		b.ingest(all(names, "old"))
		b.ingest(all(names[1:], "new"))
		b.afterRead = func(p []byte) {
			if b.reads.Load() == bad {
				p[len(p)-1] ^= 1
			}
		}
		_, err := b.get(append([]string{"0", "1-absent"}, names[2:]...))
		if b.reads.Load() < bad {
			b.must(err)
			return
		}
		if err == nil || b.damaged.Load() != 1 {
			t.Errorf("read %d is damaged: %v, told %d times", bad, err, b.damaged.Load())
		}
	}
}

func TestWhatOnlyPebbleUnderstandsIsRefused(t *testing.T) {
	for name, fill := range map[string]func(*sstable.Writer) error{
		"range": func(w *sstable.Writer) error { return w.DeleteRange([]byte("0"), []byte("9")) },
		"merge": func(w *sstable.Writer) error { return w.Merge([]byte("1"), []byte("more")) },
	} {
		b := newBed(t, 4<<20, false)
		b.ingest(map[string]string{"1": "old"})
		b.write(fill)
		if got, err := b.get([]string{"1"}); !errors.Is(err, multiget.ErrUnsupported) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

// TestAValueThatCannotBeTakenIsNotAbsent, though the error looks like that of a table which was compacted away.
func TestAValueThatCannotBeTakenIsNotAbsent(t *testing.T) {
	b := newBed(t, 4<<20, false)
	b.ingest(map[string]string{"1": "elsewhere"})
	err := b.reader.Get(b.db, []multiget.Key{{Bytes: []byte("1")}},
		func(multiget.Key, []byte) error { return fs.ErrNotExist })
	if !errors.Is(err, fs.ErrNotExist) || b.open.Load() != 1 {
		t.Errorf("the look-up ends with %v, and %d tables are open", err, b.open.Load())
	}
}

// TestASecondTryKeepsTheAnswersOfTheFirst: no key is answered twice, and none that was deleted comes back.
func TestASecondTryKeepsTheAnswersOfTheFirst(t *testing.T) {
	b, names := newBed(t, 4<<20, false), numbers(4)
	b.ingest(all(names, "oldest"))
	b.ingest(all(names, "old"))
	newest := map[string]string{"1": "new", "2": ""}
	b.ingest(newest)
	b.expect([]string{"1"}, newest) // opens that table alone
	b.gone = 1
	if got, err := b.get(names); err != nil || b.gone > 0 ||
		!maps.Equal(got, map[string]string{"0": "old", "1": "new", "3": "old"}) {
		t.Errorf("%v: %v", got, err)
	}
}
