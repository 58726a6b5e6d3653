package chain

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/handlescan"
	"github.com/weirstream/weir/statestore/internal/lsm"
	"github.com/weirstream/weir/statestore/internal/memtable"
	"github.com/weirstream/weir/statestore/internal/snapfile"
)

// weighing is a checkpoint store that keeps nothing, and returns the sizes of the files.
type weighing struct{}

func (weighing) Upload(_ context.Context, name, path string) (record.Blob, error) {
	info, err := os.Stat(path)
	if err != nil {
		return record.Blob{}, err
	}
	return record.Blob{Digest: name, Size: info.Size()}, nil
}

// openEmpty opens a backend with one key group, all of whose snapshots are ingested SSTables.
func openEmpty(t *testing.T) *Backend {
	t.Helper()
	all := func(record.KeyGroup) bool { return true }
	config := lsm.Config{
		Dir: t.TempDir(), Groups: 1, CacheBytes: 1 << 20, SSTableLimit: lsm.MaxSSTables, FS: vfs.Default, Log: slog.Default(),
		Fail: func(err error) { t.Error(err) }, Err: func() error { return nil },
	}
	cache := memtable.New(memtable.Config{Groups: 1, Owned: all, CacheBytes: config.CacheBytes})
	b := New(Config{Config: config, DeltaBytes: 1}, cache)
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := errors.Join(b.Restore(t.Context(), nil, &handlescan.Reader{Owned: all}), b.Settle()); err != nil {
		t.Fatal(err)
	}
	b.Opened()
	return b
}

// TestABaseBesidePendingSSTables checks that a base begins when the SSTables of small values take
// more than a base would. Large values beside them must not put it off until the SSTables are too
// many.
func TestABaseBesidePendingSSTables(t *testing.T) {
	b := openEmpty(t)
	put := func(table string, keys int, value []byte) {
		for n := range keys {
			if err := b.cache.Apply(snapfile.Entry{Table: table, Key: fmt.Append(nil, "key-", n), Value: value}); err != nil {
				t.Fatal(err)
			}
		}
	}
	const largeOnly = 2 // the first checkpoint finds that the values are large, the second separates them
	for n := record.CheckpointID(1); n <= largeOnly || b.next == nil; n++ {
		if n > 60 {
			t.Fatal("no base after 60 checkpoints")
		}
		put("values", 10, bytes.Repeat([]byte{byte('a' + n)}, blob.SeparateFrom))
		if n > largeOnly {
			put("seen", 1000, fmt.Append(nil, n))
		}
		frozen, persist := b.Freeze(n)
		if _, err := persist(t.Context(), weighing{}); err != nil {
			t.Fatal(err)
		}
		frozen.Release()
		if n == largeOnly && (b.next != nil || b.dbs.IndexBytes() == 0) {
			t.Fatal("a base has begun too early, or no SSTable is pending")
		}
	}
}
