package checkpoint_test

import (
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

func TestTheHeadStartOfAKilledCommandIsCollected(t *testing.T) {
	ctx, now := t.Context(), time.Now()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	store, err := checkpoint.NewDir(t.TempDir())
	must(err)
	catalog, err := checkpoint.NewCatalog(store, "job")
	must(err)
	must(catalog.HeadStart("rebuild-a").Pin(ctx, now.Add(time.Minute)))
	used, err := catalog.Put(ctx, "rebuild-a/used", []byte("1"))
	must(err)
	unused, err := catalog.Put(ctx, "rebuild-a/unused", []byte("2"))
	must(err)
	state := record.StateHandle{
		Operator: "n", Backend: "pebble", Format: 1, Blobs: []record.Blob{used}, Paths: []string{"f"},
	}
	_, err = catalog.Write(ctx, &checkpoint.Manifest{
		Checkpoint: 1, Attempt: 2, Run: "000002.a", Groups: 1, States: []record.StateHandle{state},
	})
	must(err)
	if files, err := catalog.Files(ctx); err != nil || len(files.Own) != 4 {
		t.Fatalf("a retirement finds %+v (%v)", files, err)
	}

	for _, step := range []struct {
		name, run string
		at        time.Time
		lost      []record.Blob
	}{
		{"pinned", "000002.a", now, nil},
		{"superseded collector", "000001.a", now.Add(time.Hour), nil},
		{"expired", "000002.a", now.Add(time.Hour), []record.Blob{unused}},
	} {
		_, err := catalog.Collect(ctx, checkpoint.Retention{Keep: 1, Committed: 1, Run: step.run}, step.at)
		must(err)
		if lost, err := catalog.Missing(ctx, []record.Blob{used, unused}); err != nil || !slices.Equal(lost, step.lost) {
			t.Fatalf("%s: %v are removed (%v)", step.name, lost, err)
		}
	}
}
