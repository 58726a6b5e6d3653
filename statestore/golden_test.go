package statestore_test

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
)

var writeGolden = flag.Bool("write-golden", false,
	"write checkpoints of this version into testdata; those that were released stay as they are")

const goldenGroups = 8

// goldenEntries is what each of the checkpoints in testdata holds, by table and key.
func goldenEntries() map[string]string {
	entries := map[string]string{}
	for n := range 60 {
		value := fmt.Sprintf("value %d", n*n)
		if n%5 == 0 {
			value = strings.Repeat(value, 50)
		}
		entries[fmt.Sprintf("%s/key-%d", []string{"values", "text.last"}[n%2], n)] = value
	}
	return entries
}

// TestCheckpointsOfEachVersion restores checkpoints that were written when their version was made,
// in each form that there is.
func TestCheckpointsOfEachVersion(t *testing.T) {
	if *writeGolden {
		writeCheckpoints(t, "testdata/checkpoints-v5-compressed")
	}
	folders, err := filepath.Glob("testdata/checkpoints-v*")
	if err != nil || len(folders) == 0 {
		t.Fatalf("no checkpoints in testdata, %v", err)
	}
	for _, folder := range folders {
		store, err := checkpoint.OpenDir(folder)
		if err != nil {
			t.Fatal(err)
		}
		catalog, err := checkpoint.NewCatalog(store, "golden")
		if err != nil {
			t.Fatal(err)
		}
		refs, err := catalog.List(t.Context())
		if err != nil || len(refs) == 0 {
			t.Fatalf("no checkpoints in %s, %v", folder, err)
		}
		for _, ref := range refs {
			m, err := catalog.Read(t.Context(), ref.Location, "")
			if err != nil {
				t.Fatal(err)
			}
			t.Run(filepath.Base(folder)+"/"+m.Plan, func(t *testing.T) { checkGolden(t, catalog, m) })
		}
	}
}

// checkGolden goes through a checkpoint, and lets stores of each back end go on from it.
func checkGolden(t *testing.T, catalog *checkpoint.Catalog, m *checkpoint.Manifest) {
	seen := map[string]string{}
	o := statestore.Options{Dir: filepath.Join(t.TempDir(), "walk"), Groups: m.Groups, Operator: "count", Run: "walk"}
	err := statestore.Walk(t.Context(), o, m.States, catalog, func(e statestore.Entry) error {
		seen[e.Table+"/"+string(e.Key)] = string(e.Value)
		return nil
	})
	err = errors.Join(err, catalog.Verify(t.Context(), m))
	if err != nil || !maps.Equal(seen, goldenEntries()) {
		t.Errorf("a walk comes to %q, %v", seen, err)
	}
	for _, backend := range []statestore.Backend{statestore.Pebble, statestore.FS, statestore.Memory} {
		o := statestore.Options{
			Backend: backend, Dir: filepath.Join(t.TempDir(), "state"), Groups: m.Groups, Operator: "count", Run: "next",
		}
		s, err := statestore.Open(t.Context(), o, m.States, catalog, nil)
		if err != nil {
			t.Fatal(err)
		}
		for place, want := range goldenEntries() {
			table, group, key := goldenPlace(t, s, place)
			if value, _, err := table.Get(group, key); err != nil || string(value) != want {
				t.Errorf("in %s, %s is %q, %v, want %q", backend, place, value, err, want)
			}
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}

func goldenPlace(t *testing.T, s *statestore.Store, place string) (*statestore.Table, record.KeyGroup, []byte) {
	name, key := filepath.Split(place)
	table, err := s.Table(filepath.Clean(name))
	if err != nil {
		t.Fatal(err)
	}
	return table, record.GroupOf([]byte(key), goldenGroups), []byte(key)
}

// goldenWriter is a job that restarts with other options for each checkpoint.
type goldenWriter struct {
	*testing.T
	catalog *checkpoint.Catalog
	n       record.CheckpointID
	states  []record.StateHandle
}

// writeCheckpoints writes a checkpoint of each form: Pebble with a base, layers and deltas; with
// several databases; with deltas alone; with tails; and the other back ends.
func writeCheckpoints(t *testing.T, folder string) {
	store, err := checkpoint.NewDir(folder)
	if err != nil {
		t.Fatal(err)
	}
	w := &goldenWriter{T: t}
	if w.catalog, err = checkpoint.NewCatalog(store, "golden"); err != nil {
		t.Fatal(err)
	}
	places := slices.Sorted(maps.Keys(goldenEntries()))
	w.checkpoint("", 2, statestore.WithBases(statestore.Options{DeltaBytes: 1}), func(n int) string {
		if n < len(places) && n%3 == 0 {
			return goldenEntries()[places[n]]
		}
		return fmt.Sprint("old ", n)
	})
	w.checkpoint("", 2, statestore.Options{DeltaBytes: 1}, func(n int) string {
		if n < len(places) && n%3 > 0 {
			return map[bool]string{true: "older", false: ""}[n%2 == 0]
		}
		return goldenEntries()[places[n%len(places)]]
	})
	older := w.states
	w.checkpoint("base, layer and tail", 2, statestore.Options{TailBytes: 1 << 20}, nil)
	w.states = nil
	w.checkpoint("journal alone", 2, statestore.Options{TailBytes: 1 << 20}, nil)
	w.checkpoint("", 1, statestore.Options{}, func(n int) string { return goldenEntries()[places[n%len(places)]] })
	w.checkpoint("delta and inline tail", 1, statestore.Options{TailBytes: 1 << 20}, nil)
	w.states = older
	w.checkpoint("base, layer and delta", 2, statestore.Options{}, nil)
	w.checkpoint("several databases", 1, statestore.Options{}, nil)
	w.states = nil
	w.checkpoint("deltas alone", 1, statestore.Options{}, nil)
	w.checkpoint("fs", 2, statestore.Options{Backend: statestore.FS}, nil)
	w.checkpoint("memory", 2, statestore.Options{Backend: statestore.Memory}, nil)
}

// checkpoint goes on from the one before. value gives the values of some keys, "" for none; without
// it the state is goldenEntries then. A name is for a checkpoint that is to be kept.
func (w *goldenWriter) checkpoint(name string, subtasks int, o statestore.Options, value func(n int) string) {
	w.n++
	run, from := fmt.Sprintf("%06d.golden", w.n), w.states
	w.states = nil
	for i := range subtasks {
		o.Dir, o.Groups, o.Operator, o.Run, o.Subtask = filepath.Join(w.TempDir(), "state"), goldenGroups, "count", run, i
		o.Compression = statestore.NewCompression(1)
		owned := func(g record.KeyGroup) bool { return int(g)%subtasks == i }
		s, err := statestore.Open(w.Context(), o, from, w.catalog, owned)
		if err != nil {
			w.Fatal(err)
		}
		w.change(s, owned, value)
		h, err := s.Freeze(w.n).Persist(w.Context(), w.catalog)
		if err = errors.Join(err, s.Close()); err != nil {
			w.Fatal(err)
		}
		w.states = append(w.states, h)
	}
	var err error
	if w.states, err = newJournal(w.n, w.catalog, w.TempDir(), run).Append(w.Context(), w.n, w.states); err != nil {
		w.Fatal(err)
	}
	if name == "" {
		return
	}
	m := &checkpoint.Manifest{
		Checkpoint: w.n, Attempt: record.Attempt(w.n), Run: run, Created: time.Now().UTC(), Groups: goldenGroups,
		Plan: name, States: w.states,
		Positions: []record.Position{{Source: "in", Topic: "in", LeaderEpoch: -1}},
	}
	if _, err := w.catalog.Write(w.Context(), m); err != nil {
		w.Fatal(err)
	}
}

// change puts and deletes what a store has of the state.
func (w *goldenWriter) change(s *statestore.Store, owned func(record.KeyGroup) bool, value func(n int) string) {
	entries := goldenEntries()
	for n, place := range append(slices.Sorted(maps.Keys(entries)), "values/gone", "text.last/gone") {
		table, group, key := goldenPlace(w.T, s, place)
		if !owned(group) {
			continue
		}
		want := entries[place]
		if value != nil {
			want = value(n)
		}
		old, found, err := table.Get(group, key)
		if found && want == "" {
			err = table.Delete(group, key)
		} else if string(old) != want {
			err = table.Put(group, key, []byte(want))
		}
		if err != nil {
			w.Fatal(err)
		}
	}
}
