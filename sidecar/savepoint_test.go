package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/consenttest"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// savepoint makes one, whether the job runs or not.
func (b *bench) savepoint(name string) *checkpoint.Saved {
	b.t.Helper()
	saved, err := sidecar.CreateSavepoint(b.t.Context(), b.settings, name, func(string, int64) {})
	if err != nil {
		b.t.Fatal(err)
	}
	if err := saved.Verify(b.t.Context()); err != nil {
		b.t.Fatal(err)
	}
	return saved
}

// acceptLoss starts the job, and gives the settings the --accept-loss with which it refuses.
func (b *bench) acceptLoss() {
	b.t.Helper()
	b.start()
	var loss interface{ Loss() string }
	b.fails(&loss)
	b.settings.AcceptLoss = strings.Split(loss.Loss(), ",")
}

// dropState gives the settings a --drop-state for a step, with the ID that weir plan shows for it.
func (b *bench) dropState(name string) {
	b.t.Helper()
	b.settings.Restore.DropState = plannedDrop(b.t, b.settings, b.catalog(), name)
}

// acceptNulls is dropState for an edit that adds an aggregate.
func (b *bench) acceptNulls(name string) {
	b.t.Helper()
	b.settings.Restore.AcceptNulls = []string{name}
	c, err := sidecar.Compare(b.t.Context(), b.settings, b.catalog(), "checkpoint")
	if err != nil {
		b.t.Fatal(err)
	}
	b.settings.Restore.AcceptNulls = consenttest.Values(b.t, c.Ignored, "--accept-nulls="+name)
}

func plannedDrop(t testing.TB, s sidecar.Settings, catalog *checkpoint.Catalog, name string) []string {
	t.Helper()
	s.Restore.DropState = []string{name}
	c, err := sidecar.Compare(t.Context(), s, catalog, "checkpoint")
	if err != nil {
		t.Fatal(err)
	}
	return consenttest.Values(t, c.Ignored, "--drop-state="+name)
}

// fails waits for the job to end, and stores its error in as. The error must be one that needs an
// administrator.
func (b *bench) fails(as any) {
	b.t.Helper()
	err := <-b.done
	var decides interface{ OperatorDecides() bool }
	if !errors.As(err, as) || !errors.As(err, &decides) || !decides.OperatorDecides() {
		b.t.Fatalf("Run returned %v, want a %T", err, as)
	}
}

// TestSavepointToAnotherBackendAndParallelism goes from each back end to the next by way of a savepoint.
func TestSavepointToAnotherBackendAndParallelism(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		for i, next := range []struct {
			backend  statestore.Backend
			subtasks int
		}{{statestore.FS, 3}, {statestore.Memory, 1}, {statestore.Pebble, 4}} {
			b.process(700)
			name := string(rune('a' + i))
			b.savepoint(name)
			b.settings.State.Backend, b.settings.Subtasks, b.settings.Restore.Savepoint = next.backend, next.subtasks, name
			b.settings.State.Dir = t.TempDir()
		}
		b.produce(300)
		b.start()
		b.awaitCopies()
		b.crash()
		b.process(300)
		b.check()
	})
}

// TestASavepointIsRestoredOnce: a supervisor starts the job again and again with the same command
// line, and crashes come at any time.
func TestASavepointIsRestoredOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.produce(500)
		b.start()
		b.awaitCopies()
		b.savepoint("running")
		b.produce(500)
		b.awaitCopies()
		b.stop()
		b.savepoint("stopped")

		b.settings.Restore.Savepoint = "running"
		b.start()
		var newer *failure.NewerResultsError
		b.fails(&newer)
		for _, wrong := range []string{"savepoint:running", "backups/2026/running", "/no such/folder"} {
			b.settings.Restore.Savepoint = wrong
			b.start()
			var unusable *sidecar.SavepointError
			b.fails(&unusable)
		}

		b.settings.Restore.Savepoint = "stopped"
		for range 3 {
			b.start()
			b.crash() // mostly before anything is committed
		}
		for range 2 {
			b.produce(300)
			b.start()
			b.awaitCopies()
			b.crash()
		}
		b.settings.Restore.Savepoint = b.settings.Job + "/stopped" // the same one by another name
		b.start()
		b.running()
		b.stop()

		saved, err := b.catalog().Savepoint(t.Context(), "stopped")
		if err == nil {
			err = saved.Delete(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}
		b.savepoint("stopped") // recreated, while the command line stays the same
		for _, b.settings.Restore.Savepoint = range []string{"", b.settings.Restore.Savepoint} {
			b.process(100)
		}
		b.check()
	})
}

// TestReplayHoldsOnce: results since the savepoint are written again, and by no restart once more.
func TestReplayHoldsOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
		b.process(200)
		b.savepoint("s")
		b.process(300)
		b.settings.Restore.Savepoint = "s"
		b.start()
		var newer *failure.NewerResultsError
		b.fails(&newer)
		b.settings.Restore.Replay, b.settings.Restore.Claim = newer.Committed, true
		for range 2 {
			b.start()
			b.running()
			b.e.Until("results of before and again, and the end of the savepoint", func(ctx context.Context) error {
				_, err := b.catalog().Savepoint(ctx, "s")
				if n := len(b.e.ReadCommitted(b.copies)); n < 800 || !errors.Is(err, checkpoint.ErrNotFound) {
					return fmt.Errorf("%d copies, savepoint: %w", n, err)
				}
				return nil
			})
			b.stop()
		}
		if n := len(b.e.ReadCommitted(b.copies)); n != 800 {
			t.Errorf("%d copies, want 500 and 300 of them again", n)
		}
	})
}

func TestALeftoverFlagAfterAReplayReportsNoRollback(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
		b.process(100)
		saved := b.savepoint("s")
		b.process(20)
		b.settings.Restore.Savepoint = "s"
		b.start()
		var newer *failure.NewerResultsError
		b.fails(&newer)
		b.settings.Restore.Replay = newer.Committed
		b.processRepeating(20, 20)

		b.settings.Restore.Replay = 0
		if err := saved.Delete(t.Context()); err != nil {
			t.Fatal(err)
		}
		b.savepoint("s")
		log := b.captureLog()
		for range 2 { // the second start has results since the new savepoint
			b.processRepeating(20, 20)
		}
		if got := log.String(); strings.Contains(got, "rolled back") || !strings.Contains(got, "from an earlier replay") {
			t.Error("the log must name the replay as a cause of ignoring the flag, and must not claim a rollback")
		}
	})
}

// TestASavepointBringsAJobToAnotherStore, without a word if it is the last checkpoint. What was
// committed since is written again, if that is accepted.
func TestASavepointBringsAJobToAnotherStore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.process(300)
		b.settings.Restore.Savepoint = filepath.Join(b.settings.Checkpoint.Store.Dir, b.savepoint("move").Folder)
		b.settings.Checkpoint.Store.Dir = t.TempDir()
		for range 2 {
			b.produce(200)
			b.start()
			b.awaitCopies()
			b.crash()
		}
		b.check()

		b.settings.Checkpoint.Store.Dir = t.TempDir()
		b.start()
		var lost *sidecar.LostCheckpointError
		b.fails(&lost)
		if want := fmt.Sprintf("--replay=%d", lost.Checkpoint); lost.Option() != want {
			t.Fatalf("%v: the option is %q, want %q", lost, lost.Option(), want)
		}
		b.settings.Restore.Replay = lost.Checkpoint
		b.start()
		b.e.Until("results of before and again", func(context.Context) error {
			if n := len(b.e.ReadCommitted(b.copies)); n != 700+400 {
				return fmt.Errorf("%d copies", n)
			}
			return nil
		})
		b.stop()
	})
}

func (b *bench) catalog() *checkpoint.Catalog {
	b.t.Helper()
	store, err := checkpoint.OpenToRead(b.settings.Checkpoint.Store)
	if err != nil {
		b.t.Fatal(err)
	}
	c, err := checkpoint.NewCatalog(store, b.settings.Job)
	if err != nil {
		b.t.Fatal(err)
	}
	return c
}

func (b *bench) running() {
	b.t.Helper()
	b.e.Until("a job that runs", func(context.Context) error {
		if s := b.job.Status(); s.State != jobstatus.Running {
			return fmt.Errorf("it is %s: %s", s.State, s.Reason)
		}
		return nil
	})
}

// TestASavepointOfAnotherNumberOfInstances goes from one to two, of which the coordinator is lost,
// and back. All have to be told of it.
func TestASavepointOfAnotherNumberOfInstances(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 6)
		g.produce(500)
		g.start()
		g.awaitCopies()
		g.bench.stop()
		g.savepoint("one")
		g.produce(300)

		g.members[1].settings.Restore.Savepoint = "one"
		g.startAll()
		g.e.Until("a refusal", func(context.Context) error {
			for _, m := range g.members {
				for _, f := range m.job.Status().Failures {
					if strings.Contains(f.Error, "start all instances with the same --from-savepoint") {
						return nil
					}
				}
			}
			return errors.New("none has failed")
		})
		for _, m := range g.members {
			m.crash()
			m.settings.Restore.Savepoint = "one"
		}
		g.startAll()
		g.role(jobstatus.RoleCoordinator).crash()
		g.produce(300)
		g.awaitCopies()
		for _, m := range g.members {
			m.crash()
		}
		g.savepoint("three")
		g.settings.Restore.Savepoint = "three"
		g.settings.State.Dir = t.TempDir()
		g.produce(300)
		g.start()
		g.awaitCopies()
		g.bench.stop()
		g.check()
	})
}

// TestASavepointWaitsForTheStoreOnlySoLong asks a server that has ended.
func TestASavepointWaitsForTheStoreOnlySoLong(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		gone := virtual.Serve(t, nil)
		gone.Close()
		s := sidecar.Settings{
			Job: "views", Logger: slog.New(slog.DiscardHandler), Timeouts: sidecar.Timeouts{Start: 50 * time.Millisecond},
		}
		s.Checkpoint.Store.S3 = &s3store.S3Options{Bucket: "bucket", Region: "here", Endpoint: gone.URL,
			Network:     virtual.NetworkOf(t),
			Credentials: s3store.S3Credentials{AccessKey: "someone", SecretKey: "hush"}}
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if _, err := sidecar.CreateSavepoint(ctx, s, "s", nil); err == nil || ctx.Err() != nil ||
			!strings.Contains(err.Error(), "kafka.start_timeout") {
			t.Errorf("%v", err)
		}
	})
}
