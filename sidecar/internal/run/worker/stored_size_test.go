package worker

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/statestore"
)

func TestStoredSizeCoversStateBeyondTheCache(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	expectStored := func(all *states, want int64) {
		t.Helper()
		var status jobstatus.Status
		all.fill(&status)
		if got := status.States[0].StoredBytes; got < want || got > want*11/10 {
			t.Errorf("the status has %d stored bytes, want about %d", got, want)
		}
	}

	s := &settings.Settings{Job: "job", Logger: slog.Default()}
	s.State = settings.State{Dir: t.TempDir(), Backend: statestore.Pebble, Cache: 1 << 20}
	store, err := checkpoint.NewDir(t.TempDir())
	must(err)
	catalog, err := checkpoint.NewCatalog(store, s.Job)
	must(err)

	before := openStates(t, s, catalog, 1, nil)
	state := before.open[0]
	state.writes = storeio.NewWrites(s)
	table, err := state.Store.Table("values")
	must(err)

	var handle record.StateHandle
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 1000)
	for n := range record.CheckpointID(4) {
		for i := range 500 {
			_, err = random.Read(value)
			must(err)
			must(table.Put(record.KeyGroup(i%8), fmt.Append(nil, n, i), value))
		}
		handle, err = state.Freeze(n + 1).Persist(t.Context())
		must(err)
	}
	expectStored(before, 2_000_000)
	before.close()

	rescaled := openStates(t, s, catalog, 2, []record.StateHandle{handle})
	defer rescaled.close()
	expectStored(rescaled, 1_000_000)
}
