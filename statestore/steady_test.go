package statestore_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/storetest"
)

func TestLightTrafficDoesNotStoreABacklogAgain(t *testing.T) {
	o := onDisk(t)
	o.CacheBytes = 64 << 20
	s := open(t, o, new(storetest.Files))
	defer s.close(t)
	s.burst(t, 1024)

	before := s.Metrics().Uploaded
	for n := range 140 {
		s.put(t, fmt.Sprint(n), "changed")
		s.settled(t)
	}
	if uploaded := s.Metrics().Uploaded - before; uploaded > 64<<10 {
		t.Errorf("140 small changes have uploaded %d bytes", uploaded)
	}
}

// TestMergesAroundLargeDeltasAgreeWithAMap mixes large and small checkpoints with restarts.
func TestMergesAroundLargeDeltasAgreeWithAMap(t *testing.T) {
	for seed := range testrun.Seeds(t, 3) {
		o := onDisk(t)
		o.CacheBytes = 64 << 20
		l := &spilling{
			opened: open(t, o, new(storetest.Files)), random: rand.New(rand.NewPCG(seed, 9)), want: map[string]string{},
		}
		l.burst(t, 1024)
		kept := false
		for range 150 {
			if l.random.IntN(20) == 0 {
				l.change(t, int(l.n), 300)
			}
			merged := l.AwaitMerge()
			h := l.little(t)
			checkMergedComeFirst(t, h)
			if merged {
				kept = kept || isMerged(h.Paths[0]) && !isMerged(h.Blobs[0].Name)
				l.check(t, h)
				l.find(t, h)
			}
			if n := l.n; merged || l.random.IntN(60) == 0 {
				l.close(t)
				o.Run = fmt.Sprint("after-", n)
				l.opened = open(t, o, l.files, h)
				l.n = n
			}
		}
		l.check(t, l.little(t))
		l.close(t)
		if !kept {
			t.Errorf("seed %d: no merge has kept a delta", seed)
		}
	}
}

func isMerged(file string) bool { return strings.HasSuffix(file, "-merged.delta") }

// checkMergedComeFirst checks what the merges of earlier releases rely on.
func checkMergedComeFirst(t *testing.T, h record.StateHandle) {
	t.Helper()
	single := slices.IndexFunc(h.Paths, func(file string) bool { return !isMerged(file) })
	if single >= 0 && slices.ContainsFunc(h.Paths[single:], isMerged) {
		t.Fatalf("a single delta precedes a merged one: %v", h.Paths)
	}
}

func TestMemoryAndDeltasReturnSoonAfterABacklog(t *testing.T) {
	testrun.Slow(t)
	const size = 64
	for _, name := range []string{"expired", "deleted", "deleted over a database"} {
		t.Run(name, func(t *testing.T) {
			o, files := onDisk(t), new(storetest.Files)
			o.CacheBytes, o.Run = 64<<20, "backlog"
			var restored []record.StateHandle
			if name == "deleted over a database" {
				first := open(t, onBases(t), files)
				for n := range 20 { // in every key group
					first.put(t, fmt.Sprint("old-", n), "kept")
				}
				restored = append(restored, first.settled(t))
				first.close(t)
			}
			s := open(t, o, files, restored...)
			defer s.close(t)
			s.n = 1
			h := s.burst(t, size)
			memory, stored := s.Metrics().Bytes, statestore.FileBytes(h)

			for n := range burstBytes / size {
				if name == "expired" {
					s.table.Expire(2)
				} else if n%10 > 0 {
					s.drop(t, fmt.Sprint(n))
				}
			}
			for range 12 {
				s.put(t, "0", burstValue(0, size))
				h = s.settled(t)
			}
			if now := s.Metrics().Bytes; now > memory/3 {
				t.Errorf("a tenth of the keys takes %d of %d bytes of memory", now, memory)
			}
			if now := statestore.FileBytes(h); now > stored/3 {
				t.Errorf("a tenth of the keys takes %d of %d stored bytes", now, stored)
			}
			for n := range burstBytes / size {
				if n%10 == 0 {
					s.expect(t, fmt.Sprint(n), burstValue(n, size))
				} else {
					s.expect(t, fmt.Sprint(n), "")
				}
			}
		})
	}
}

func TestMediumChangesGoIntoTheJournalOnlyToSaveRequests(t *testing.T) {
	for _, free := range []bool{false, true} {
		o := onDisk(t)
		o.CacheBytes, o.TailBytes, o.FreeRequests = 64<<20, 256<<10, free
		s := open(t, o, new(storetest.Files))
		for _, size := range []int{2 << 10, 8 << 10} {
			s.put(t, "key", burstValue(0, size))
			if journaled := len(s.persisted(t).Inline) > 0; journaled != (!free || size == 2<<10) {
				t.Errorf("free requests: %v, %d bytes are journaled: %v", free, size, journaled)
			}
		}
		s.close(t)
	}
}

func TestMediumChangesOfAQuietProcessGoIntoTheJournal(t *testing.T) {
	volume := new(statestore.Volume)
	o, busy := onDisk(t), onDisk(t)
	o.CacheBytes, o.TailBytes, o.FreeRequests, o.Volume = 64<<20, 256<<10, true, volume
	busy.CacheBytes, busy.Volume = 64<<20, volume
	s, other := open(t, o, new(storetest.Files)), open(t, busy, new(storetest.Files))
	defer s.close(t)
	defer other.close(t)

	for n, c := range []struct {
		ofOther   int
		journaled bool
	}{{1 << 10, true}, {300 << 10, false}, {1 << 10, false}, {1 << 10, true}} {
		other.put(t, fmt.Sprint(n), burstValue(n, c.ofOther))
		other.persisted(t)
		s.put(t, "key", burstValue(n, 8<<10))
		if journaled := len(s.persisted(t).Inline) > 0; journaled != c.journaled {
			t.Errorf("checkpoint %d: the changes are journaled: %v", n+1, journaled)
		}
	}
}

func TestALargeDeltaIsGoneBeforeAMerge(t *testing.T) {
	o := onDisk(t)
	o.CacheBytes = 64 << 20
	s := open(t, o, new(storetest.Files))
	defer s.close(t)
	h := s.burst(t, 1024)
	copies, err := filepath.Glob(filepath.Join(o.Dir, "chk-*", h.Paths[0]))
	if err != nil || len(copies) != 1 || os.Remove(copies[0]) != nil {
		t.Fatalf("%v, %v", copies, err)
	}

	for n := range 64 {
		s.put(t, fmt.Sprint(n), "changed")
		h = s.settled(t)
	}
	if count := deltasOf(h); count > 10 {
		t.Errorf("there are %d deltas, so none were compacted", count)
	}
}

// Each case fills over half of the cache, so the store flushes after 2 MiB of changes.
func TestNoMergeShortlyBeforeAFlush(t *testing.T) {
	testrun.Slow(t)
	for _, c := range []struct {
		name string
		// early and late are the changed keys of a checkpoint, up to the 70th and after it.
		early, late int
		// merges are the checkpoints that begin a merge.
		merges []int
	}{
		{"a distant flush", 8, 8, []int{65, 130}},
		{"a near flush", 20, 20, nil},
		{"the traffic falls", 20, 1, []int{129}},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := onDisk(t)
			o.CacheBytes = 8 << 20
			s := open(t, o, new(storetest.Files))
			defer s.close(t)
			const keys, size = 5000, 1000
			for n := range keys {
				s.put(t, fmt.Sprint(n), burstValue(n, size))
			}
			s.settled(t)

			var merges []int
			for round, key := 1, 0; round <= 135; round++ {
				changes := c.early
				if round > 70 {
					changes = c.late
				}
				for range changes {
					key++
					s.put(t, fmt.Sprint(key), burstValue(round, size))
				}
				s.persisted(t)
				if s.AwaitMerge() {
					merges = append(merges, round)
				}
				s.AwaitFlush()
			}
			if !slices.Equal(merges, c.merges) {
				t.Errorf("merges began at %v, want %v", merges, c.merges)
			}
		})
	}
}
