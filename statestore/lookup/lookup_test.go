package lookup_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/lookup"
	"github.com/weirstream/weir/statestore/storetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const groups, owners, suffixes = 4, 200, 8

// A key is two bytes of its owner and one more. Table plain is not scanned.
var operator = lookup.Operator{Name: "op", Groups: groups, Prefixes: map[string]func([]byte) []byte{
	"owned": func(key []byte) []byte { return key[:2] },
	"mixed": func([]byte) []byte { return nil },
}}

var tables = []string{"plain", "owned", "mixed"}

func keyOf(owner, suffix int) (record.KeyGroup, []byte) {
	return record.KeyGroup(owner % groups), []byte{
		byte(owner + 100), byte(owner % 2 * 0xff), byte(suffix * 0xff / (suffixes - 1)),
	}
}

type place struct {
	table string
	group record.KeyGroup
	key   string
}

// job is a store and a map with the same entries.
type job struct {
	t       *testing.T
	store   *statestore.Store
	files   *files
	journal *statestore.Journal
	model   map[place]string
	random  *rand.Rand
	n       record.CheckpointID
}

// files counts reads, and fails them while failure is set.
type files struct {
	storetest.Files
	reads   atomic.Int64
	failure atomic.Pointer[error]
}

func (f *files) Open(ctx context.Context, blob record.Blob) (io.ReadCloser, error) {
	f.reads.Add(1)
	if f.failure.Load() != nil {
		return nil, *f.failure.Load()
	}
	return f.Files.Open(ctx, blob)
}

func (f *files) OpenAt(ctx context.Context, blob record.Blob) (lookup.File, error) {
	f.reads.Add(1)
	if f.failure.Load() != nil {
		return nil, *f.failure.Load()
	}
	return f.Files.OpenAt(ctx, blob)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newJob(t *testing.T, o statestore.Options) *job {
	j := &job{t: t, files: new(files), model: map[place]string{}, random: rand.New(rand.NewPCG(1, 2))}
	o.Dir, o.Groups, o.Operator, o.Run = t.TempDir(), groups, operator.Name, "run"
	j.journal = statestore.NewJournal(1, func(ctx context.Context, name string, content []byte) (record.Blob, error) {
		path := filepath.Join(o.Dir, name)
		must(t, os.WriteFile(path, content, 0o600))
		return j.files.Upload(ctx, name, path)
	})
	var err error
	j.store, err = statestore.Open(t.Context(), o, nil, j.files, nil)
	must(t, err)
	t.Cleanup(func() { must(t, j.store.Close()) })
	return j
}

// checkpoint makes random changes and stores them.
func (j *job) checkpoint(changes int) []record.StateHandle {
	for range changes {
		name := tables[j.random.IntN(len(tables))]
		table, err := j.store.Table(name)
		must(j.t, err)
		group, key := keyOf(j.random.IntN(1+j.random.IntN(owners)), j.random.IntN(suffixes))
		if at := (place{name, group, string(key)}); j.random.IntN(4) == 0 {
			delete(j.model, at)
			must(j.t, table.Delete(group, key))
		} else {
			j.model[at] = strings.Repeat(fmt.Sprint(j.random.Uint32()), []int{0, 1, 1, 5, 200}[j.random.IntN(5)])
			must(j.t, table.Put(group, key, []byte(j.model[at])))
		}
	}
	j.n++
	h, err := j.store.Freeze(j.n).Persist(j.t.Context(), j.files)
	must(j.t, errors.Join(err, j.store.Committed(j.n), j.store.Tidy()))
	handles, err := j.journal.Append(j.t.Context(), j.n, []record.StateHandle{h})
	must(j.t, err)
	return handles
}

func (j *job) cache(bytes int64) *lookup.Cache {
	c := lookup.NewCache(j.t.Context(), j.files, bytes, slog.New(slog.DiscardHandler))
	j.t.Cleanup(c.Close)
	return c
}

// compare reads the keys of every step-th owner, and scans all.
func compare(ctx context.Context, s *lookup.State, model map[place]string, step int) error {
	for owner := 0; owner < owners; owner += step {
		for i := range suffixes * len(tables) {
			table := tables[i%len(tables)]
			group, key := keyOf(owner, i/len(tables))
			want, exists := model[place{table, group, string(key)}]
			if got, found, err := s.Get(ctx, table, group, key); err != nil {
				return err
			} else if found != exists || string(got) != want {
				return fmt.Errorf("%s %x is %.20q, %v, want %.20q, %v", table, key, got, found, want, exists)
			}
		}
		group, key := keyOf(owner, 0)
		if err := compareScan(ctx, s, model, place{"owned", group, string(key[:2])}); err != nil {
			return err
		}
	}
	return compareScan(ctx, s, model, place{table: "mixed", group: record.KeyGroup(step % groups)})
}

func compareScan(ctx context.Context, s *lookup.State, model map[place]string, prefix place) error {
	var got, want []string
	for at, value := range model {
		if at.table == prefix.table && at.group == prefix.group && strings.HasPrefix(at.key, prefix.key) {
			want = append(want, at.key+value)
		}
	}
	slices.Sort(want)
	err := s.Scan(ctx, prefix.table, prefix.group, []byte(prefix.key), func(key, value []byte) error {
		got = append(got, string(key)+string(value))
		return nil
	})
	if err == nil && !slices.Equal(got, want) {
		err = fmt.Errorf("a scan of %+v has %d entries, want %d, or they differ", prefix, len(got), len(want))
	}
	return err
}

// TestCheckpointsAgainstAMap reads each checkpoint and its predecessor at the same time.
func TestCheckpointsAgainstAMap(t *testing.T) {
	const blocks = 4 << 20 // of Pebble
	compressed := statestore.Options{Compression: statestore.NewCompression(1)}
	for name, c := range map[string]struct {
		options              statestore.Options
		checkpoints, changes int
		cache                int64
		file                 string
	}{
		"deltas":             {statestore.Options{}, 6, 1000, 8 << 20, ".delta"},
		"concatenated":       {statestore.Options{}, 90, 4, 8 << 20, "-merged.delta"},
		"compressed":         {compressed, 90, 4, 8 << 20, "-merged.delta"},
		"few frames fit":     {compressed, 3, 300, 100 << 10, ".delta"},
		"journal":            {statestore.Options{TailBytes: 64 << 10}, 90, 4, 8 << 20, ".journal"},
		"uncached journal":   {statestore.Options{TailBytes: 1 << 20}, 6, 20, 0, ".journal"},
		"SSTables":           {statestore.Options{CacheBytes: 1 << 20, DeltaBytes: 500 << 10}, 8, 1000, 8 << 20, ".layer"},
		"few indexes fit":    {statestore.Options{}, 6, 200, 2 << 10, ".delta"},
		"few pages fit":      {statestore.Options{}, 6, 1000, 600 << 10, ".delta"},
		"nothing fits":       {statestore.Options{CacheBytes: 1 << 20, DeltaBytes: 500 << 10}, 5, 1000, 0, ".layer"},
		"the fs backend":     {statestore.Options{Backend: statestore.FS}, 3, 1000, 8 << 20, ".dump"},
		"the memory backend": {statestore.Options{Backend: statestore.Memory}, 3, 1000, 8 << 20, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := newJob(t, c.options)
			cache := j.cache(blocks + c.cache)
			models, paths := map[*lookup.State]map[place]string{}, ""
			var previous *lookup.State
			for n := range c.checkpoints {
				changes := c.changes
				if n == 0 {
					changes = 3000
				}
				handles := j.checkpoint(changes)
				paths += strings.Join(handles[0].Paths, " ")
				state, err := cache.Open(operator, handles)
				must(t, err)
				models[state] = maps.Clone(j.model)
				var readers sync.WaitGroup
				for s, model := range models {
					readers.Go(func() {
						if err := compare(t.Context(), s, model, c.checkpoints+5+n%3); err != nil {
							t.Errorf("at checkpoint %d: %v", j.n, err)
						}
					})
				}
				must(t, state.Preload(t.Context()))
				readers.Wait()
				if cache.Bytes() > c.cache {
					t.Errorf("the cache has %d bytes, its limit is %d", cache.Bytes(), c.cache)
				}
				delete(models, previous)
				if previous != nil {
					previous.Close()
				}
				previous = state
			}
			previous.Close()
			if cache.Bytes() != 0 || !strings.Contains(paths, c.file) {
				t.Errorf("%d bytes are left in the cache, or no checkpoint had a file *%s", cache.Bytes(), c.file)
			}
		})
	}
}

func TestOnlyNewFilesAreRead(t *testing.T) {
	j := newJob(t, statestore.Options{})
	cache := j.cache(64 << 20)
	j.checkpoint(3000)
	first, err := cache.Open(operator, j.checkpoint(1000))
	must(t, err)
	must(t, first.Preload(t.Context()))
	second, err := cache.Open(operator, j.checkpoint(1000))
	must(t, err)
	defer second.Close()
	first.Close()
	j.files.reads.Store(0)
	must(t, errors.Join(second.Preload(t.Context()), compare(t.Context(), second, j.model, 1)))
	if n := j.files.reads.Load(); n != 1 {
		t.Errorf("%d reads of the store, want one for the new delta", n)
	}
}

// TestFailuresOfTheStorePass fails the store before, and after, the files are opened.
func TestFailuresOfTheStorePass(t *testing.T) {
	j := newJob(t, statestore.Options{CacheBytes: 1 << 20, DeltaBytes: 500 << 10})
	for range 4 {
		j.checkpoint(2000)
	}
	state, err := j.cache(0).Open(operator, j.checkpoint(10))
	must(t, err)
	defer state.Close()
	away := errors.New("the store is away")
	for range 2 {
		j.files.failure.Store(&away)
		failed := 0
		for at, want := range j.model {
			got, found, err := state.Get(t.Context(), at.table, at.group, []byte(at.key))
			if errors.Is(err, away) && !errors.Is(err, statestore.ErrCorrupt) {
				failed++
			} else if err != nil || !found || string(got) != want {
				t.Fatalf("%+v is %.20q, %v, %v, want %.20q or the store's error", at, got, found, err, want)
			}
		}
		j.files.failure.Store(nil)
		if failed == 0 {
			t.Error("no read has failed")
		}
		must(t, state.Preload(t.Context()))
	}
	must(t, compare(t.Context(), state, j.model, 1))
}

func TestAPageIsVerifiedWhenItIsReadAgain(t *testing.T) {
	j := newJob(t, statestore.Options{Backend: statestore.FS})
	state, err := j.cache(0).Open(operator, j.checkpoint(1000))
	must(t, err)
	defer state.Close()
	must(t, state.Preload(t.Context()))
	j.files.Damage(".dump")
	if err := compare(t.Context(), state, j.model, 1); !errors.Is(err, statestore.ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}
