package statestore_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/storetest"
)

// burstBytes is the size of the values of a burst.
const burstBytes = 4 << 20

// burstValue returns an incompressible value for key number n. Every tenth key has a late stamp.
func burstValue(n, size int) string {
	noise := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(noise) // it never fails
	if n%10 == 0 {
		return stamped(1000, "")[:8] + string(noise)
	}
	return stamped(1, "")[:8] + string(noise)
}

// settled takes a checkpoint and waits for the background work, so that no count depends on speed.
func (o *opened) settled(t *testing.T) record.StateHandle {
	t.Helper()
	if err := o.Tidy(); err != nil {
		t.Fatal(err)
	}
	h := o.persisted(t)
	o.AwaitFlush()
	o.AwaitMerge()
	o.AwaitCompaction()
	o.AwaitBase()
	return h
}

func (o *opened) burst(t *testing.T, size int) (h record.StateHandle) {
	t.Helper()
	keys := burstBytes / size
	for n := range keys {
		o.put(t, fmt.Sprint(n), burstValue(n, size))
		if (n+1)%(keys/8) == 0 {
			h = o.settled(t)
		}
	}
	return h
}

func TestABurstLeavesTheCheckpointUnderLightTraffic(t *testing.T) {
	testrun.Slow(t)
	for name, c := range map[string]struct {
		cache                  int64
		size                   int
		deleted, restart, idle bool
	}{
		"expired in blob files":   {cache: 1 << 20, size: 1024},
		"expired in SSTables":     {cache: 1 << 20, size: 128},
		"expired in deltas":       {cache: 64 << 20, size: 1024, idle: true},
		"expired after a restart": {cache: 1 << 20, size: 1024, restart: true, idle: true},
		"deleted from blob files": {cache: 4 << 20, size: 1024, deleted: true},
		"deleted from SSTables":   {cache: 1 << 20, size: 128, deleted: true},
		"deleted from deltas":     {cache: 64 << 20, size: 128, deleted: true, idle: true},
	} {
		t.Run(name, func(t *testing.T) {
			o, files := onDisk(t), new(storetest.Files)
			o.CacheBytes, o.Compression = c.cache, statestore.NewCompression(1)
			s := open(t, o, files)
			defer func() { s.close(t) }()
			h := s.burst(t, c.size)
			restart := func() {
				n := s.n
				s.close(t)
				o.Run += "next"
				s = open(t, o, files, h)
				s.n = n
			}
			if c.restart {
				restart()
			}

			for n := range burstBytes / c.size {
				if !c.deleted {
					s.table.Expire(2)
				} else if n%10 > 0 {
					s.drop(t, fmt.Sprint(n))
				}
			}
			for range 128 {
				if !c.idle {
					s.put(t, "0", burstValue(0, c.size))
				}
				h = s.settled(t)
			}
			if size := statestore.FileBytes(h); size > burstBytes/4 {
				t.Errorf("the checkpoint has %d bytes for %d live ones: %v", size, burstBytes/10, h.Paths)
			}

			restart()
			for n := range burstBytes / c.size {
				if n%10 == 0 {
					s.expect(t, fmt.Sprint(n), burstValue(n, c.size))
				} else if c.deleted {
					s.expect(t, fmt.Sprint(n), "")
				}
			}
		})
	}
}

// tightDisk has room for snapshots, but not for a second copy of the live state.
type tightDisk struct{ vfs.FS }

func (tightDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: statestore.Reserve + burstBytes/20}, nil
}

func TestAReclaimDoesNotFillTheDisk(t *testing.T) {
	files := new(storetest.Files)
	s := open(t, statestore.WithFS(onDisk(t), tightDisk{vfs.Default}), files)
	defer s.close(t)
	s.burst(t, 1024)
	s.table.Expire(2)
	before := files.Uploads()
	for range 128 {
		s.settled(t)
	}
	if uploads := files.Uploads() - before; uploads > 0 {
		t.Errorf("%d files were written", uploads)
	}
}

func TestAQuietStoreDoesNotRewriteLiveState(t *testing.T) {
	for _, cache := range []int64{1 << 20, 64 << 20} {
		o, files := onDisk(t), new(storetest.Files)
		o.CacheBytes = cache
		s := open(t, o, files)
		s.table.Expire(1)
		s.burst(t, 1024)
		before := files.Uploads()
		for range 300 {
			s.settled(t)
		}
		if uploads := files.Uploads() - before; uploads > 0 {
			t.Errorf("a cache of %d bytes: %d uploads without a change", cache, uploads)
		}
		s.close(t)
	}
}
