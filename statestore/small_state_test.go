package statestore_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/storetest"
)

// TestTombstonesDoNotFillALargeCache creates and deletes keys over a restored database, as windows
// do. Their tombstones must stay until a flush, which the size of the cache alone would put off.
func TestTombstonesDoNotFillALargeCache(t *testing.T) {
	testrun.Slow(t)
	files := new(storetest.Files)
	s := open(t, onBases(t), files)
	for i := range 20 { // in every key group
		s.put(t, fmt.Sprint(i), "kept")
	}
	h, err := s.checkpoint()
	if err != nil {
		t.Fatal(err)
	}
	s.close(t)
	o := onDisk(t)
	o.CacheBytes, o.Run = 2<<30, "run-2"
	s = open(t, o, files, h)
	defer s.close(t)
	s.n = 1
	const keyBytes, perCheckpoint, checkpoints = 16 << 10, 256, 16 // 64 MiB of keys
	padding := strings.Repeat("k", keyBytes)
	for n := range checkpoints {
		for i := range perCheckpoint {
			key := []byte(fmt.Sprint(padding, n, "-", i))
			if err := s.table.Delete(record.GroupOf(key, 4), key); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.Tidy(); err != nil {
			t.Fatal(err)
		}
		if _, err := s.checkpoint(); err != nil {
			t.Fatal(err)
		}
		s.AwaitFlush()
		if bytes := s.Metrics().Bytes; bytes > 60<<20 {
			t.Fatalf("after %d checkpoints, 20 keys take %d MiB", n+1, bytes>>20)
		}
	}
	s.expect(t, "7", "kept")
}

func TestALargeCheckpointStoresSharedPrefixesOnce(t *testing.T) {
	testrun.Slow(t)
	const keyBytes, perCheckpoint, checkpoints = 1 << 10, 22 << 10, 3 // 66 MiB of keys
	padding := strings.Repeat("k", keyBytes)
	for pattern, shares := range map[string]bool{padding + "%d": true, "%d" + padding: false} {
		o, files := onDisk(t), new(storetest.Files)
		o.CacheBytes = 2 << 30
		l := &spilling{opened: open(t, o, files)}
		for n := range checkpoints {
			for i := range perCheckpoint {
				l.put(t, fmt.Sprintf(pattern, n*perCheckpoint+i), "seen")
			}
			l.commit(t)
		}
		flushed := l.AwaitFlush()
		h := l.commit(t)
		l.close(t)

		var size int64
		for _, b := range h.Blobs {
			size += b.Size
		}
		if flushed != shares || shares && size > 16<<20 {
			t.Errorf("shared prefixes: %v, flushed: %v, the checkpoint has %d MiB", shares, flushed, size>>20)
		}

		o.Run = "run-2"
		restored := open(t, o, files, h)
		for n := range checkpoints {
			restored.expect(t, fmt.Sprintf(pattern, n*perCheckpoint), "seen")
		}
		restored.close(t)
	}
}
