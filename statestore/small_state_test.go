package statestore_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/storetest"
)

// TestTombstonesDoNotFillALargeCache creates and deletes keys over a restored database, as windows
// do. Their tombstones must stay until a flush, which the size of the cache alone would put off.
func TestTombstonesDoNotFillALargeCache(t *testing.T) {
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
