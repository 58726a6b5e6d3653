package checkpoint_test

import (
	"context"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

// distant is a store in which each read and each removal takes a second.
type distant struct{ checkpoint.Store }

func (d distant) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	time.Sleep(time.Second)
	return d.Store.Open(ctx, name)
}

func (d distant) Remove(ctx context.Context, name string) error {
	time.Sleep(time.Second)
	return d.Store.Remove(ctx, name)
}

// writeAndCollect writes n checkpoints, and then collects all but the last.
func writeAndCollect(t *testing.T, writer, collector *checkpoint.Catalog, n record.CheckpointID) {
	t.Helper()
	j := newJob(writer, 1, t.TempDir())
	for id := range n {
		if _, err := j.checkpoint(id + 1); err != nil {
			t.Fatal(err)
		}
	}
	got, err := collector.Collect(t.Context(), checkpoint.Retention{Keep: 1, Committed: n, Run: j.run}, time.Now())
	if want := (checkpoint.Collected{Manifests: int(n) - 1, Blobs: int(n) - 3}); err != nil || got != want {
		t.Fatalf("collected %+v (%v), want %+v", got, err, want)
	}
	intact(t, writer, writer.Ref(n, j.run).Location)
}

// A job needs at least one round trip to write a checkpoint.
func TestCollectCatchesUpWithABacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const backlog = 40
		store, began := newStore(t), time.Now()
		writeAndCollect(t, newCatalog(t, store), newCatalog(t, distant{store}), backlog)
		if trips := time.Since(began) / time.Second; trips > backlog/2 {
			t.Errorf("%d checkpoints took %d round trips", backlog, trips)
		}
	})
}

func TestCollectKeepsTheVersionsOfABucket(t *testing.T) {
	for version, want := range map[string]bool{"": false, "null": false, "v1": true} {
		server := newS3Server(t)
		server.fault = func(w http.ResponseWriter, r *http.Request) bool {
			w.Header().Set("X-Amz-Version-Id", version)
			if r.URL.Query().Has("versionId") {
				t.Errorf("%s %s names a version", r.Method, r.URL)
			}
			return false
		}

		catalog := newCatalog(t, server.open(t, server.options()))
		writeAndCollect(t, catalog, catalog, 6)
		if catalog.Versioned() != want {
			t.Errorf("with the version ID %q, Versioned is %v", version, !want)
		}
	}
}
