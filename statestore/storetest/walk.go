package storetest

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"

	"pgregory.net/rapid"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
)

// This file has the operations of the model-based test (suite.go) that read a stored checkpoint
// without restoring it. A stored checkpoint is a list of handles (record.StateHandle), each of which
// locates the state of one subtask.

// rewrite reads a random checkpoint with Walk, and checks the order and the content of its entries.
// It writes them to a dump, which is one snapshot file. The dump replaces the handles of the
// checkpoint, so that a later restore reads it.
func (m *machine) rewrite(t *rapid.T) {
	if len(m.handles) == 0 {
		t.Skip("nothing is stored")
	}
	n := rapid.SampledFrom(slices.Sorted(maps.Keys(m.handles))).Draw(t, "checkpoint")
	dir, err := os.MkdirTemp(m.dir, "walk")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	dump, err := statestore.CreateDump(dir+"/out", groups, rapid.SampledFrom([]int{1, 100, 1 << 20}).Draw(t, "block"))
	if err != nil {
		t.Fatal(err)
	}
	var last string
	seen := map[entryKey]string{}
	o := statestore.Options{Dir: dir + "/walk", Groups: groups, Operator: "count", Run: "walk"}
	err = statestore.Walk(context.Background(), o, m.handles[n], m.files, func(e statestore.Entry) error {
		place := fmt.Sprintf("%s %05d %s", e.Table, e.Group, e.Key)
		if place <= last {
			return fmt.Errorf("%q comes after %q", place, last)
		}
		last, seen[entryKey{int(e.Table[0] - 'a'), string(e.Key)}] = place, string(e.Value)
		return dump.Add(e)
	})
	if err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(seen, m.frozen[n]) {
		t.Fatalf("a walk through checkpoint %d sees %d entries that are not the model's %d", n, len(seen), len(m.frozen[n]))
	}
	m.adopt(t, n, dir+"/out", dump)
	m.compareSorted(t, n)
}

// compareSorted opens the dump that rewrite has stored for checkpoint n with statestore.OpenSorted,
// which needs no restore. It compares a full scan and one lookup with the model.
func (m *machine) compareSorted(t *rapid.T, n record.CheckpointID) {
	ctx := context.Background()
	s, err := statestore.OpenSorted(ctx, groups, m.handles[n][0].Blobs, m.files.Open)
	if err != nil {
		t.Fatal(err)
	}
	seen := map[entryKey]string{}
	for table, name := range []string{"a", "b"} {
		for e, err := range s.Scan(ctx, name) {
			if err != nil {
				t.Fatal(err)
			}
			seen[entryKey{table, string(e.Key)}] = string(e.Value)
		}
	}
	if !maps.Equal(seen, m.frozen[n]) {
		t.Fatalf("sorted files of checkpoint %d have %d entries that are not the model's %d", n, len(seen), len(m.frozen[n]))
	}
	k := drawKey(t)
	got, found, err := s.Get(ctx, string(rune('a'+k.table)), record.GroupOf([]byte(k.key), groups), []byte(k.key))
	if want, ok := m.frozen[n][k]; err != nil || found != ok || string(got) != want {
		t.Fatalf("%v in sorted files of checkpoint %d: %d bytes, %v, %v, want %d, %v",
			k, n, len(got), found, err, len(want), ok)
	}
}

// find looks keys up in a checkpoint without restoring it.
func (m *machine) find(t *rapid.T) {
	if len(m.handles) == 0 {
		t.Skip("nothing is stored")
	}
	n := rapid.SampledFrom(slices.Sorted(maps.Keys(m.handles))).Draw(t, "checkpoint")
	// The second key is one that machine.burst may have written.
	keys := []string{drawKey(t).key, "burst-1001"}
	for _, key := range keys {
		o := statestore.Options{Groups: groups, Operator: "count"}
		for table, name := range []string{"a", "b"} {
			value, found, err := statestore.Find(context.Background(), o, m.handles[n], m.files, name,
				record.GroupOf([]byte(key), groups), []byte(key))
			if want, ok := m.frozen[n][entryKey{table, key}]; err != nil || found != ok || string(value) != want {
				t.Fatalf("%s in table %s of checkpoint %d: %d bytes, %v, %v, want %d, %v",
					key, name, n, len(value), found, err, len(want), ok)
			}
		}
	}
}

// adopt closes the dump at path, uploads it, and makes it the only handle of checkpoint n.
func (m *machine) adopt(t *rapid.T, n record.CheckpointID, path string, dump *statestore.DumpFile) {
	if err := dump.Close(); err != nil {
		t.Fatal(err)
	}
	m.rewrites++
	blob, err := m.files.Upload(context.Background(), fmt.Sprintf("rewrite-%d", m.rewrites), path)
	if err != nil {
		t.Fatal(err)
	}
	m.handles[n] = []record.StateHandle{dump.Handle("count", 0, "out.dump", blob)}
}
