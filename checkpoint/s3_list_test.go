package checkpoint_test

import (
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/checkpoint"
)

// A recovery lists the manifests several times while the job is paused.
func TestListingManifestsTakesNoRequestForStateFiles(t *testing.T) {
	server := newS3Server(t)
	var requests atomic.Int64
	server.fault = func(http.ResponseWriter, *http.Request) bool {
		requests.Add(1)
		return false
	}
	store := server.open(t, server.options())
	catalog, err := checkpoint.NewCatalog(store, "job")
	if err != nil {
		t.Fatal(err)
	}

	want := catalog.Ref(1, checkpoint.NewRun(1, "weir-0"))
	names := []string{want.Location}
	for i := range 10 {
		names = append(names, fmt.Sprintf("job/shared/%s/%d.delta", want.Run, i))
	}
	for _, name := range names {
		if _, err := store.Create(t.Context(), name, []byte("content")); err != nil {
			t.Fatal(err)
		}
	}

	requests.Store(0)
	got, err := catalog.List(t.Context())
	if err != nil || !slices.Equal(got, []checkpoint.Ref{want}) || requests.Load() != 1 {
		t.Errorf("got %v (%v) with %d requests, want %v with one", got, err, requests.Load(), want)
	}
}
