package sidecar_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// awaitScheduled waits for a scheduled savepoint of all records so far that has replaced all others.
func (b *bench) awaitScheduled() {
	b.t.Helper()
	b.awaitCopies()
	catalog := b.catalog()
	if second := b.settings.Savepoints.Store; second != nil {
		if err := catalog.FindScheduledIn(*second); err != nil {
			b.t.Fatal(err)
		}
	}
	b.e.Until("a scheduled savepoint of all records", func(ctx context.Context) error {
		names, err := catalog.Savepoints(ctx)
		if err != nil || len(names) != 1 {
			return errors.Join(err, fmt.Errorf("savepoints %v, schedule %+v", names, b.job.Status().SavepointSchedule))
		}
		saved, err := catalog.Savepoint(ctx, names[0])
		if err != nil {
			return err
		}
		var read int64
		for _, p := range saved.Positions {
			read += p.Offset
		}
		if read != int64(b.produced) {
			return fmt.Errorf("%s has %d records", names[0], read)
		}
		return nil
	})
}

// acceptBackup loses the checkpoint store and the state directory, and restores a scheduled savepoint.
func acceptBackup(t *testing.T, backups checkpoint.Location) {
	b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
	b.settings.Savepoints = sidecar.SavepointSchedule{Every: time.Second, Keep: 1, Store: &backups}
	b.produce(300)
	b.start()
	b.awaitCopies()
	b.produce(200)
	b.awaitScheduled()
	b.crash()
	b.settings.Savepoints.Every = time.Hour
	b.produce(100)
	b.start()
	b.awaitCopies()
	list, err := b.job.Savepoints(t.Context())
	if err != nil || len(list) == 0 || !list[0].Scheduled || list[0].Bytes == 0 {
		t.Fatalf("savepoints %+v, %v", list, err)
	}
	b.crash()

	if err := errors.Join(os.RemoveAll(b.settings.Checkpoint.Store.Dir), os.RemoveAll(b.settings.State.Dir)); err != nil {
		t.Fatal(err)
	}
	b.settings.Restore.Savepoint = list[0].Name
	b.start()
	var lost *sidecar.LostCheckpointError
	b.fails(&lost)
	b.settings.Restore.Replay = lost.Checkpoint
	b.produce(80)
	b.start()
	b.e.Until("680 results and 100 of them again", func(context.Context) error {
		if n := len(b.e.ReadCommitted(b.counts)); n != 780 {
			return fmt.Errorf("%d results", n)
		}
		return nil
	})
	b.stop()
	totals := map[string]uint64{}
	for _, r := range b.e.ReadCommitted(b.counts) {
		totals[string(r.Key)] = binary.BigEndian.Uint64(r.Value)
	}
	for k := range 17 {
		if got := totals[fmt.Sprint("k", k)]; got != 40 {
			t.Errorf("the total of k%d is %d, want 40", k, got)
		}
	}
}

func TestABackupSurvivesTheCheckpointStore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		acceptBackup(t, checkpoint.Location{Dir: t.TempDir()})
	})
}

func TestAScheduledSavepointStartsAJobWithoutRepeatedResults(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
		b.settings.Savepoints = sidecar.SavepointSchedule{Every: time.Second, Keep: 1}
		b.produce(300)
		b.start()
		b.awaitScheduled()
		b.stop()
		names, err := b.catalog().Savepoints(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		b.settings.Restore.Savepoint = names[len(names)-1]
		b.process(300)
		b.check()
		if _, err := sidecar.CreateSavepoint(t.Context(), b.settings, "scheduled-20000101T000000Z", nil); !errors.Is(err,
			sidecar.ErrReservedName) {
			t.Errorf("a reserved name: %v", err)
		}
	})
}

func TestTheNextCoordinatorContinuesTheSchedule(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3).steady()
		for _, m := range g.members {
			m.settings.Savepoints = sidecar.SavepointSchedule{Every: time.Hour, Keep: 3}
		}
		g.startAll()
		// newest waits until the instance shows a savepoint. A worker shows that of its coordinator.
		newest := func(m *instance) (name string) {
			g.e.Until("a scheduled savepoint in the status", func(context.Context) error {
				schedule := m.job.Status().SavepointSchedule
				name = schedule.Newest
				if name == "" {
					return fmt.Errorf("schedule %+v", schedule)
				}
				return nil
			})
			return name
		}
		first := newest(g.role(jobstatus.RoleWorker))
		g.role(jobstatus.RoleCoordinator).crash()
		g.produce(100)
		g.awaitCopies()
		second := newest(g.role(jobstatus.RoleCoordinator))
		if names, err := g.catalog().Savepoints(t.Context()); err != nil || len(names) != 1 || second != first {
			t.Errorf("%s was followed by %s; the store has %v, %v", first, second, names, err)
		}
	})
}
