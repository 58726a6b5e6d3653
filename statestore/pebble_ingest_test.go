package statestore_test

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/lookup"
	"github.com/weirstream/weir/statestore/storetest"
)

// spilling is a state of some megabytes over a memory of one, with what it should hold.
type spilling struct {
	*opened
	random *rand.Rand
	want   map[string]string
}

const spillingKeys = 5000

// change changes the given number of keys, and deletes some.
func (l *spilling) change(t testing.TB, n, keys int) {
	t.Helper()
	for range keys {
		key := fmt.Sprint("key-", l.random.IntN(spillingKeys))
		if l.random.IntN(10) == 0 {
			l.drop(t, key)
			delete(l.want, key)
			continue
		}
		l.want[key] = fmt.Sprint(n, strings.Repeat(key, 100))
		l.put(t, key, l.want[key])
	}
	if err := l.Tidy(); err != nil {
		t.Fatal(err)
	}
}

// check restores a checkpoint and compares it, as the store that goes on with it and as one that
// has half of the key groups.
func (l *spilling) check(t *testing.T, h record.StateHandle) {
	t.Helper()
	for _, half := range []bool{false, true} {
		o := onDisk(t)
		o.Run, o.Groups, o.Operator = "check", 4, "count"
		owned := func(g record.KeyGroup) bool { return !half || g < 2 }
		s, err := statestore.Open(context.Background(), o, []record.StateHandle{h}, l.files, owned)
		if err != nil {
			t.Fatal(err)
		}
		table, err := s.Table("values")
		if err != nil {
			t.Fatal(err)
		}
		for n := range spillingKeys {
			key := fmt.Sprint("key-", n)
			if group := record.GroupOf([]byte(key), 4); owned(group) {
				if got, _, err := table.Get(group, []byte(key)); err != nil || string(got) != l.want[key] {
					t.Fatalf("half %v: %s is %.40q, %v, want %.40q", half, key, got, err, l.want[key])
				}
			}
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// find looks some keys up in a checkpoint without restoring it.
func (l *spilling) find(t *testing.T, h record.StateHandle) {
	t.Helper()
	cache := lookup.NewCache(t.Context(), l.files, 16<<20, slog.New(slog.DiscardHandler))
	defer cache.Close()
	state, err := cache.Open(lookup.Operator{Name: "count", Groups: 4}, []record.StateHandle{h})
	if err != nil {
		t.Fatal(err)
	}
	defer state.Close()
	for n := 0; n < spillingKeys; n += spillingKeys / 50 {
		key := fmt.Sprint("key-", n)
		got, found, err := state.Get(t.Context(), "values", record.GroupOf([]byte(key), 4), []byte(key))
		if err != nil || string(got) != l.want[key] || found != (l.want[key] != "") {
			t.Fatalf("%s is %.40q, %v, %v, want %.40q", key, got, found, err, l.want[key])
		}
	}
}

func layersOf(h record.StateHandle) (n int) {
	for _, p := range h.Paths {
		if filepath.Ext(p) == ".layer" {
			n++
		}
	}
	return n
}

// TestLargeStateIsStoredInLayers: with a state many times as large as memory, checkpoints store
// little more than what has changed, bases and restarts included, and each restores to what was
// frozen.
func TestLargeStateIsStoredInLayers(t *testing.T) {
	testrun.Slow(t)
	o, files := statestore.WithLayers(onDisk(t), 30), new(storetest.Files)
	o.CacheBytes = 1 << 20
	l := &spilling{opened: open(t, o, files), random: rand.New(rand.NewPCG(1, 2)), want: map[string]string{}}
	var h record.StateHandle
	var changed, uploaded int64
	bases, most := 0, 0
	for n := range 500 {
		l.change(t, n, spillingKeys/100)
		before := layersOf(h)
		var err error
		if h, err = l.checkpoint(); err != nil {
			t.Fatal(err)
		}
		if err := l.Committed(l.n); err != nil {
			t.Fatal(err)
		}
		layers := layersOf(h)
		most = max(most, layers)
		if layers < before {
			bases++
		}
		if n%100 == 50 || layers < before {
			l.check(t, h)
			l.find(t, h)
		}
		if n%150 == 149 {
			m := l.Metrics()
			changed, uploaded = changed+m.Changed, uploaded+m.Uploaded
			l.close(t)
			o.Run = fmt.Sprint("run-", n)
			at := l.n
			l.opened = open(t, o, files, h)
			l.n = at
		}
	}
	l.check(t, h)
	l.close(t)
	if ratio := float64(uploaded) / float64(changed); ratio > 1.6 || bases == 0 || most < 20 {
		t.Errorf("uploaded %.2f of what changed, %d bases, at most %d layers", ratio, bases, most)
	}
}

// TestDigestsAreListedOnce, however many layers a chain gets.
func TestDigestsAreListedOnce(t *testing.T) {
	o, files := onDisk(t), new(storetest.Files)
	o.CacheBytes, o.DeltaBytes = 1<<20, 1<<20
	l := &spilling{opened: open(t, o, files), random: rand.New(rand.NewPCG(1, 2)), want: map[string]string{}}
	defer l.close(t)
	most := 0
	for n := range 60 {
		l.change(t, n, spillingKeys/10)
		h, err := l.checkpoint()
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Committed(l.n); err != nil {
			t.Fatal(err)
		}
		lists, err := filepath.Glob(filepath.Join(o.Dir, "chk-*", "digests"))
		if err != nil || len(lists) == 0 {
			t.Fatal("no digests", err)
		}
		most = max(most, layersOf(h))
		for _, list := range lists {
			content, err := os.ReadFile(list)
			if lines := strings.Count(string(content), "\n"); err != nil || lines > len(h.Paths) {
				t.Fatalf("%d lines for %d files, %v", lines, len(h.Paths), err)
			}
		}
	}
	if most < 3 {
		t.Errorf("there were %d layers at most", most)
	}
}
