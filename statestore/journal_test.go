package statestore_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/storetest"
)

// newJournal returns a Journal that uploads its files through dir.
func newJournal(first record.CheckpointID, up statestore.Uploader, dir, run string) *statestore.Journal {
	return statestore.NewJournal(first, func(ctx context.Context, name string, content []byte) (record.Blob, error) {
		path := filepath.Join(dir, run+"-"+name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return record.Blob{}, err
		}
		return up.Upload(ctx, run+"/"+name, path)
	})
}

// filesWith counts the different files of handles that have a suffix.
func filesWith(handles []record.StateHandle, suffix string) int {
	names := map[string]bool{}
	for _, h := range handles {
		for _, file := range h.Blobs {
			if strings.HasSuffix(file.Name, suffix) {
				names[file.Name] = true
			}
		}
	}
	return len(names)
}

// trickle takes a checkpoint with ten changes among the given number of keys.
func (c *crew) trickle(keys int) {
	for i := range 10 {
		c.put(fmt.Sprint("a-", (10*int(c.n)+i)%keys), fmt.Sprintf("%060d", c.n))
	}
	c.checkpoint()
}

func TestASmallCheckpointWritesAtMostOneFile(t *testing.T) {
	const keys = 3000
	c := newCrew(t)
	c.options.TailBytes = 256 << 10
	defer c.stop()
	seen := map[record.Blob]bool{}
	for _, subtasks := range []int{8, 8, 3, 5} {
		c.start(subtasks, false)
		c.compare(keys)
		for range 100 {
			before := len(seen)
			c.trickle(keys)
			for i, h := range c.handles {
				for _, file := range h.Blobs {
					seen[file] = true
				}
				if c.stores[i].HasDatabase() {
					t.Fatalf("subtask %d has a database at checkpoint %d", i, c.n)
				}
			}
			if named := filesWith(c.handles, ""); len(seen) > before+1 || named > 4 {
				t.Fatalf("checkpoint %d writes %d files and names %d", c.n, len(seen)-before, named)
			}
		}
	}
}

func TestTheJournalWritesLessWhereRequestsAreFree(t *testing.T) {
	const checkpoints, size = 200, 5 << 10
	o := onDisk(t)
	o.CacheBytes, o.TailBytes = 64<<20, 2*checkpoints*size
	s := open(t, o, new(storetest.Files))
	defer s.close(t)

	written := map[bool]int{}
	var journals []*statestore.Journal
	for _, free := range []bool{false, true} {
		j := statestore.NewJournal(1, func(_ context.Context, name string, content []byte) (record.Blob, error) {
			written[free] += len(content)
			return record.Blob{Name: name, Size: int64(len(content))}, nil
		})
		j.FreeRequests = free
		journals = append(journals, j)
	}
	for n := range checkpoints {
		s.put(t, fmt.Sprint(n), burstValue(n, size))
		reported := []record.StateHandle{s.persisted(t)}
		for _, j := range journals {
			if _, err := j.Append(t.Context(), record.CheckpointID(n+1), reported); err != nil || len(j.Files()) > 12 {
				t.Fatalf("checkpoint %d has %d journal files: %v", n+1, len(j.Files()), err)
			}
		}
	}
	if 4*written[true] > 3*written[false] {
		t.Errorf("the journal writes %d bytes with free requests, and %d without", written[true], written[false])
	}
}

func TestAFullTailBecomesADelta(t *testing.T) {
	const keys = 400
	c := newCrew(t)
	c.options.TailBytes = 8 << 10
	defer c.stop()
	for range 4 {
		c.start(2, false)
		c.compare(keys)
		for range 15 {
			c.trickle(keys)
		}
	}
	if got := filesWith(c.handles, ".delta"); got < 4 || got > 8 {
		t.Errorf("50 kB of changes are in %d deltas, want one for each 8 kB", got)
	}
}

func TestARestoredTailBeyondTheLimitBecomesADelta(t *testing.T) {
	for _, limit := range []int{0, 256} {
		c := newCrew(t)
		c.options.TailBytes = 64 << 10
		c.start(1, false)
		c.trickle(10)

		c.options.TailBytes = limit
		c.start(1, false)
		c.checkpoint()
		if size := len(c.handles[0].Inline); size > limit {
			t.Errorf("the tail has %d bytes, and the limit is %d", size, limit)
		}
		c.start(1, false)
		c.compare(10)
		c.stop()
	}
}

func TestASmallConvertedStateNeedsNoDatabase(t *testing.T) {
	c := newCrew(t)
	defer c.stop()
	c.options.TailBytes = 64 << 10
	for _, backend := range []statestore.Backend{statestore.FS, statestore.Pebble, statestore.Pebble} {
		c.options.Backend = backend
		c.start(1, false)
		c.compare(100)
		c.trickle(100)
		if c.stores[0].HasDatabase() {
			t.Fatalf("run %d has a database", c.runs)
		}
	}
}

func TestALostJournalFileIsReplaced(t *testing.T) {
	c := newCrew(t)
	c.options.TailBytes = 256 << 10
	c.start(2, false)
	defer c.stop()
	for range 30 {
		c.trickle(300)
	}
	lost := c.journal.Files()[0]
	if !c.journal.NoteLost(lost) {
		t.Fatal("the journal does not need its first file")
	}
	c.checkpoint()
	if filesWith(c.handles, lost.Name) > 0 || c.journal.NoteLost(lost) {
		t.Error("the next checkpoint needs the lost file")
	}
	c.start(2, false)
	c.compare(300)
}

// reports returns the results of Persist for three checkpoints. Each is too large to stay inline.
func reports(t testing.TB, files *storetest.Files) (handles []record.StateHandle) {
	o := onDisk(t)
	o.TailBytes = 256 << 10
	s := open(t, o, files)
	defer s.close(t)
	for _, letter := range []string{"a", "b", "c"} {
		s.put(t, "key", strings.Repeat(letter, 5000))
		h, err := s.checkpoint()
		if err != nil {
			t.Fatal(err)
		}
		handles = append(handles, h)
	}
	return handles
}

func TestTheJournalTakesCheckpointsInOrder(t *testing.T) {
	files := new(storetest.Files)
	reported := reports(t, files)
	var handles [3][]record.StateHandle
	synctest.Test(t, func(t *testing.T) {
		j := newJournal(1, files, t.TempDir(), "run")
		for _, i := range []int{2, 1, 0} {
			go func() {
				var err error
				if handles[i], err = j.Append(t.Context(), record.CheckpointID(i+1), reported[i:i+1]); err != nil {
					t.Error(err)
				}
			}()
			synctest.Wait()
		}
	})
	for i, letter := range []string{"a", "b", "c"} {
		s := open(t, onDisk(t), files, handles[i]...)
		s.expect(t, "key", strings.Repeat(letter, 5000))
		s.close(t)
	}
	files.Damage(".journal")
	if _, err := tryOpen(onDisk(t), files, handles[2]...); !errors.Is(err, statestore.ErrCorrupt) {
		t.Errorf("a restore from a damaged journal: %v", err)
	}
}

func TestAnIncompleteTailIsRefused(t *testing.T) {
	files := new(storetest.Files)
	reported := reports(t, files)
	if _, err := tryOpen(onDisk(t), files, reported[1]); !errors.Is(err, statestore.ErrCorrupt) {
		t.Errorf("a restore from a report: %v", err)
	}
	if _, err := newJournal(2, files, t.TempDir(), "run").Append(t.Context(), 2, reported[1:2]); err == nil {
		t.Error("the journal takes a report without the previous one")
	}
	j := newJournal(1, files, t.TempDir(), "run")
	files.FailWith(errMood)
	for i := range 2 {
		if _, err := j.Append(t.Context(), record.CheckpointID(i+1), reported[i:i+1]); !errors.Is(err, errMood) {
			t.Errorf("checkpoint %d after a failed upload: %v", i+1, err)
		}
		files.FailWith(nil)
	}
}

// FuzzTail checks that a restore and a lookup agree on any range and any inline bytes.
func FuzzTail(f *testing.F) {
	files := new(storetest.Files)
	reported := reports(f, files)
	handles, err := newJournal(1, files, f.TempDir(), "run").Append(f.Context(), 1, reported[:1])
	if err != nil {
		f.Fatal(err)
	}
	for _, extent := range []string{strings.TrimSuffix(handles[0].Paths[0], ".journal"), "1-9", "0--1", "0-99999"} {
		f.Add(extent, reported[1].Inline)
		f.Add(extent, make([]byte, 8))
	}
	f.Fuzz(func(t *testing.T, extent string, inline []byte) {
		h := handles[0]
		h.Paths, h.Inline = []string{extent + ".journal"}, inline
		value, _, findErr := statestore.Find(t.Context(), statestore.Options{Groups: 4, Operator: "count"},
			[]record.StateHandle{h}, files, "values", record.GroupOf([]byte("key"), 4), []byte("key"))
		s, err := tryOpen(onDisk(t), files, h)
		if errors.Is(err, statestore.ErrCorrupt) {
			return
		}
		if err != nil || findErr != nil {
			t.Fatal(err, findErr)
		}
		s.expect(t, "key", string(value))
		s.close(t)
	})
}
