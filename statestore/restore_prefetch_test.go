package statestore_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/storetest"
)

// distantFiles is a checkpoint store in which each download takes a second.
type distantFiles struct{ *storetest.Files }

func (d distantFiles) Download(ctx context.Context, blob record.Blob, path string) error {
	time.Sleep(time.Second)
	return d.Files.Download(ctx, blob, path)
}

func TestPrefetchDownloadsTheFilesOfAllStoresTogether(t *testing.T) {
	const stores = 12
	files := new(storetest.Files)
	var handles []record.StateHandle
	var dirs []string
	for i := range stores {
		o := onDisk(t)
		o.Subtask = i
		s := open(t, o, files)
		s.put(t, "key", fmt.Sprint(i))
		handles, dirs = append(handles, s.persisted(t)), append(dirs, o.Dir)
		s.close(t)
	}
	if err := os.Remove(filepath.Join(dirs[0], "chk-00000000", "digests")); err != nil && statestore.Boot() != "" {
		t.Fatal(err)
	}

	synctest.Test(t, func(t *testing.T) {
		prefetch := func(local []string, handles []record.StateHandle, owned bool) *statestore.Pool {
			pool := statestore.NewPool(t.TempDir(), local, handles, distantFiles{files})
			t.Cleanup(pool.Prefetch(t.Context(), handles, func(record.KeyGroup) bool { return owned }))
			return pool
		}
		prefetch(dirs[:1], handles[:1], true) // as after a reboot
		prefetch(dirs[1:], handles[1:], true)
		prefetch(nil, handles, false)
		time.Sleep(time.Minute)
		if got := files.Fetched(); len(got) > 0 {
			t.Fatalf("local or foreign files were downloaded: %v", got)
		}

		began, pool := time.Now(), prefetch(nil, handles, true)
		for _, h := range handles {
			if err := pool.Download(t.Context(), h.Blobs[0], filepath.Join(t.TempDir(), "file")); err != nil {
				t.Fatal(err)
			}
		}
		if trips, got := time.Since(began)/time.Second, len(files.Fetched()); trips != 1 || got != stores {
			t.Errorf("%d downloads in %d round trips, want %d in one", got, trips, stores)
		}
	})
}
