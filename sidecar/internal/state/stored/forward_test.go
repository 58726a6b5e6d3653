package stored

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
)

// sortingEntries returns a checkpoint in which one order waits for the watermark, or for the table others.
func sortingEntries(t *testing.T, script string) Entries {
	job, err := offline.Start(offline.Options{Graph: graphOfScript(t, "SET 'weir.order' = 'time';"+script)})
	if err != nil {
		t.Fatal(err)
	}
	if slices.Contains(job.Options().Graph.Inputs(nil), "others") {
		if _, err := job.AppendHeld("others", record.Record{Key: []byte(`{"shop":1}`)}); err != nil {
			t.Fatal(err)
		}
	}
	_, err = job.Append("orders", record.Record{Value: []byte(`{"shop":7,"amount":1,"ts":1000}`), Timestamp: 1e12})
	if err := errors.Join(err, job.Commit(t.Context())); err != nil {
		t.Fatal(err)
	}

	m := &checkpoint.Manifest{Plan: job.Plan().Blueprint().Text()}
	for step := range job.State() {
		handle := record.StateHandle{Operator: step, KeyGroups: []record.KeyGroup{0}, Blobs: []record.Blob{{}}}
		m.States = append(m.States, handle)
	}
	walk := func(_ context.Context, step, _ string, visit func(statestore.Entry) error) (err error) {
		for _, e := range job.State()[step] {
			err = errors.Join(err, visit(statestore.Entry(e)))
		}
		return err
	}
	return Entries{State: Checkpoint{m}, Walk: walk}
}

func TestWaitingRecordsAreForwardedUnlessTheirStateIsDropped(t *testing.T) {
	const script = flagTables + "INSERT INTO shops SELECT shop, amount FROM orders;"
	entries := sortingEntries(t, script)
	for dropped, want := range map[string]int{"orders": 1, "shops": 0, "shops-keyed-upsert-sorted": 0} {
		s := &settings.Settings{Graph: graphOfScript(t, script), Logger: slog.New(slog.DiscardHandler)}
		s.State.Dir, s.Restore.DropState = t.TempDir(), forEdit(s, entries.State, dropped)
		plan, planErr := topology.NewPlan(s.Graph, topology.Partitions{"orders": 1, "shops": 2}, 2)
		list, err := Transitions(s, entries.State)
		if err := errors.Join(planErr, err, CheckLoss(s, entries.State, list)); err != nil {
			t.Fatal(err)
		}

		var channels []record.Channel
		err = entries.Forward(t.Context(), s, plan, list, func(h record.InFlight, _ []byte) error {
			channels = append(channels, h.Channels...)
			return nil
		})
		if err != nil || len(channels) != want || want > 0 && channels[0].Records != want {
			t.Fatalf("--drop-state=%s: got %+v and %v, want %d records", dropped, channels, err, want)
		}
		for _, c := range channels {
			if _, ok := plan.Destination(c.Into[0]); !ok {
				t.Errorf("the plan lacks %s", c.Into[0])
			}
		}
	}
}

func TestTheTrialFindsRecordsThatCannotBeForwarded(t *testing.T) {
	const lookup = flagTables + `INSERT INTO shops SELECT o.shop, MAX(x.n) FROM orders o
  JOIN others FOR SYSTEM_TIME AS OF PROCTIME() x ON o.shop = x.n GROUP BY o.shop;`
	entries := sortingEntries(t, lookup)
	script := "SET 'weir.order' = 'time';" + strings.Replace(lookup, "ON o.shop", "ON o.amount", 1)
	store, err := checkpoint.NewDir(t.TempDir())
	if err == nil {
		entries.catalog, err = checkpoint.NewCatalog(store, "job")
	}
	if err != nil {
		t.Fatal(err)
	}

	s := &settings.Settings{Graph: graphOfScript(t, script), Logger: slog.New(slog.DiscardHandler)}
	s.State.Dir = t.TempDir()
	list, err := Transitions(s, entries.State)
	if err != nil {
		t.Fatal(err)
	}

	found := entries.Try(t.Context(), s, list)
	if len(found) != 1 || !found[0].NeedsStop || !strings.Contains(found[0].Err.Error(), "they lack the field") {
		t.Errorf("got %+v", found)
	}
}
