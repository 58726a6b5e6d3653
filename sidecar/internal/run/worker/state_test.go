package worker

import (
	"fmt"
	"log/slog"
	"os"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
)

// openStates starts the keyed state of one operator in the given number of subtasks.
func openStates(
	t *testing.T, s *settings.Settings, catalog *checkpoint.Catalog, subtasks int, restore []record.StateHandle,
) *states {
	t.Helper()
	plan := &topology.Plan{
		Groups: 8, Subtasks: subtasks, Owners: make([]int32, 8), Steps: []topology.Step{{Name: "count", Keyed: true}},
	}
	for g := range plan.Owners {
		plan.Owners[g] = int32(g * subtasks / 8) //nolint:gosec // below 8
	}
	all := &states{
		settings: s, plan: plan, local: subtasks, run: fmt.Sprintf("run-%d", subtasks), files: catalog,
		writes: &storeio.Writes{}, restore: restore,
	}
	all.preloaded = catalog
	all.makeShared()
	if err := all.findLocalFiles(); err != nil {
		t.Fatal(err)
	}
	for i := range subtasks {
		if _, err := all.store(t.Context(), i, 0); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// TestFoldersOfFormerSubtasks are there until a checkpoint of the new ones is committed, and gone
// then; nobody else's directory is.
func TestFoldersOfFormerSubtasks(t *testing.T) {
	s := &settings.Settings{
		Job: "job", State: settings.State{Dir: t.TempDir(), Backend: statestore.Pebble, Cache: 16 << 20},
		Logger: slog.Default(),
	}
	store, err := checkpoint.NewDir(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	catalog, err := checkpoint.NewCatalog(store, s.Job)
	if err != nil {
		t.Fatal(err)
	}
	before := openStates(t, s, catalog, 3, nil)
	var handles []record.StateHandle
	for i, o := range before.open {
		table, err := o.Store.Table("values")
		if err != nil {
			t.Fatal(err)
		}
		if err := table.Put(record.KeyGroup(3*i), []byte("k"), []byte("v")); err != nil {
			t.Fatal(err)
		}
		h, err := o.Store.Freeze(1).Persist(t.Context(), catalog)
		if err != nil {
			t.Fatal(err)
		}
		handles = append(handles, h)
	}
	before.close()
	other, err := statedir.NewScratch(s) // a savepoint is being taken
	if err != nil {
		t.Fatal(err)
	}
	busy := other.Path("in")
	walked, err := statestore.Open(t.Context(),
		statestore.Options{Dir: busy, Groups: 8, Operator: "count", Run: "walk"}, nil, catalog, nil)
	if err != nil {
		t.Fatal(err)
	}

	after := openStates(t, s, catalog, 1, handles)
	scratch := after.scratch.Dir()
	expect := func(when string, want map[string]bool) {
		t.Helper()
		for path, there := range want {
			if _, err := os.Stat(path); (err == nil) != there {
				t.Errorf("%s: %s: %v, want it there: %v", when, path, err, there)
			}
		}
	}
	expect("restored", map[string]bool{after.dir("count", 0): true, after.dir("count", 2): true, scratch: true})
	after.committed(2)
	after.cleanup.Wait()
	expect("committed", map[string]bool{
		after.dir("count", 0): true, after.dir("count", 1): false, after.dir("count", 2): false, scratch: false, busy: true,
	})
	for i := range 3 {
		table, err := after.open[0].Store.Table("values")
		if err != nil {
			t.Fatal(err)
		}
		if got, found, err := table.Get(record.KeyGroup(3*i), []byte("k")); err != nil || !found || string(got) != "v" {
			t.Errorf("key group %d: %q, %v, %v", 3*i, got, found, err)
		}
	}
	after.close()
	if err := walked.Close(); err != nil {
		t.Error(err)
	}
	if err := other.Close(); err != nil {
		t.Error(err)
	}
}

func TestTheSmallestCacheSurvivesAFailover(t *testing.T) {
	s := &settings.Settings{
		Job: "job", State: settings.State{Dir: t.TempDir(), Backend: statestore.Pebble, Cache: minCache},
		Logger: slog.Default(),
	}
	store, err := checkpoint.NewDir(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	catalog, err := checkpoint.NewCatalog(store, s.Job)
	if err != nil {
		t.Fatal(err)
	}
	all := openStates(t, s, catalog, 3, nil)
	defer all.close()
	if len(all.open) != 3 {
		t.Errorf("%d stores are open, want those of 3 subtasks", len(all.open))
	}
}
