package checkpoint_test

import (
	"context"
	"io"
	"net/http"
	"sync/atomic"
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

func TestCollectLeavesNoDeleteMarkers(t *testing.T) {
	const checkpoints, removals = 6, 8
	for name, c := range map[string]struct {
		version          string
		denied, twice    bool
		plain, byVersion int64
	}{
		"no versioning":         {plain: removals},
		"versioning":            {version: "v1", byVersion: removals},
		"no permission":         {version: "v1", denied: true, plain: removals},
		"objects written twice": {version: "v2", twice: true, plain: removals, byVersion: removals},
	} {
		t.Run(name, func(t *testing.T) {
			var plain, byVersion, heads atomic.Int64
			server := newS3Server(t)
			server.fault = func(w http.ResponseWriter, r *http.Request) bool {
				w.Header().Set("X-Amz-Version-Id", c.version)
				switch {
				case r.Method == http.MethodHead:
					heads.Add(1)
				case r.Method != http.MethodDelete:
				case !r.URL.Query().Has("versionId"):
					plain.Add(1)
				case c.denied || r.URL.Query().Get("versionId") != c.version:
					refuse(w, http.StatusForbidden, "AccessDenied")
					return true
				case c.twice:
					byVersion.Add(1)
					w.WriteHeader(http.StatusNoContent)
					return true
				default:
					byVersion.Add(1)
				}
				return false
			}

			catalog := newCatalog(t, server.open(t, server.options()))
			writeAndCollect(t, catalog, catalog, checkpoints)
			listed(t, catalog, checkpoints)
			if plain.Load() != c.plain || byVersion.Load() != c.byVersion {
				t.Errorf("%d plain deletes and %d by version, want %d and %d", plain.Load(), byVersion.Load(), c.plain, c.byVersion)
			}
			if c.version == "" && heads.Load() > 0 || c.denied && heads.Load() >= checkpoints {
				t.Errorf("%d requests asked for a version in vain", heads.Load())
			}
			if err := catalog.VersionRefusal(); (err != nil) != c.denied {
				t.Errorf("the refusal is %v", err)
			}
		})
	}
}
