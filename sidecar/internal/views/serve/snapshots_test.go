package serve

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/views/follow"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/sidecar/internal/views/snapshots"
)

// snapshotJob is a job whose instances share a store. It is also their decoder.
type snapshotJob struct {
	*job
	dir   string
	store *snapshots.Store
	// decoded counts the records since the last start.
	decoded atomic.Int64
	// replaced changes the rows of key z, as if Kafka had other records at their offsets.
	replaced atomic.Bool
	decoding string
	// coordinatorLeft makes all instances workers.
	coordinatorLeft atomic.Bool
}

func newSnapshotJob(t *testing.T, settings ...string) *snapshotJob {
	j := &snapshotJob{job: newJob(t, settings...), dir: t.TempDir()}
	l := checkpoint.Location{Dir: j.dir}
	files, err := checkpoint.Open(t.Context(), l, slog.New(slog.DiscardHandler))
	j.check(err)
	catalog, err := checkpoint.NewCatalog(files, "job")
	j.check(err)
	t.Cleanup(catalog.Close)
	j.store = snapshots.NewStore(l, func() *checkpoint.Catalog { return catalog })
	return j
}

func (j *snapshotJob) check(err error) {
	j.t.Helper()
	if err != nil {
		j.t.Fatal(err)
	}
}

func (j *snapshotJob) Decode(ctx context.Context, r *record.Record) (viewdef.Change, error) {
	j.decoded.Add(1)
	c, err := decoder{}.Decode(ctx, r)
	if j.replaced.Load() && string(r.Key) == "z" {
		c.Row = bytes.ReplaceAll(c.Row, []byte(" "), nil)
	}
	return c, err
}

func (j *snapshotJob) start(edits ...func(*Options)) *instance {
	j.decoded.Store(0)
	scratch := j.t.TempDir()
	return j.instance(append(edits, func(o *Options) {
		o.Views[0].NewDecoder = func() viewdef.Decoder { return j }
		o.Views[0].Decoding = j.decoding
		o.Snapshots = follow.Snapshots{
			Store: j.store, Slack: 20, Coordinates: func() bool { return !j.coordinatorLeft.Load() },
			NewDirectory: func() (index.Directory, error) {
				dir, err := os.MkdirTemp(scratch, "")
				return directory(dir), err
			},
		}
	})...)
}

// awaitSnapshot returns the path of the store's only snapshot, once that is not former.
func (j *snapshotJob) awaitSnapshot(former string) string {
	var paths []string
	j.kafka.Until("a new snapshot", func(context.Context) error {
		paths, _ = filepath.Glob(filepath.Join(j.dir, "job", "views", "[0-9]*"))
		if len(paths) != 1 || paths[0] == former {
			return fmt.Errorf("the store has %q", paths)
		}
		return nil
	})
	return paths[0]
}

// history returns a hundred records that leave the rows a and z.
func history() []row { return append(slices.Repeat([]row{{ID: "a", N: 1}}, 99), row{ID: "z", N: 1}) }

// stored stores a snapshot after history, and returns its path.
func (j *snapshotJob) stored() string {
	in := j.start()
	defer in.Close()
	in.reach(j.commit(history()...))
	return j.awaitSnapshot("")
}

func (in *instance) awaitWarning(part string) {
	in.job.kafka.Until(part, func(context.Context) error {
		if got := fmt.Sprint(in.Warnings()); !strings.Contains(got, part) {
			return fmt.Errorf("the warnings are %s", got)
		}
		return nil
	})
}

func TestALoadReadsOnlyTheRecordsAfterTheSnapshot(t *testing.T) {
	j := newSnapshotJob(t)
	j.stored()
	in := j.start()
	got := in.reach(j.commit(row{ID: "a", N: deleted}, row{ID: "bb", N: 2}))
	wantRows(t, got.Rows, row{ID: "bb", N: 2}, row{ID: "z", N: 1})
	wantRows(t, in.expect("/v?n=1", 200, "").Rows, row{ID: "z", N: 1})
	if n := j.decoded.Load(); n != 3 {
		t.Errorf("%d records are decoded, want the last one of the snapshot and two more", n)
	}
}

func TestADoubtfulSnapshotIsReplaced(t *testing.T) {
	for name, spoil := range map[string]func(j *snapshotJob, path string){
		"damaged":       func(j *snapshotJob, path string) { j.check(os.Truncate(path, 60)) },
		"other columns": func(j *snapshotJob, _ string) { j.decoding = "other" },
		"other records": func(j *snapshotJob, _ string) { j.replaced.Store(true) },
		"another topic": func(j *snapshotJob, _ string) {
			j.kafka.Endpoint.DeleteTopic(j.topic)
			j.kafka.CreateExactTopic(j.topic, 2)
			j.txn = j.kafka.Transactional("again")
			j.commit(history()...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			j := newSnapshotJob(t)
			path := j.stored()
			spoil(j, path)
			wantRows(t, j.start().reach(j.commit()).Rows, row{ID: "a", N: 1}, row{ID: "z", N: 1})
			if n := j.decoded.Load(); n < 100 {
				t.Errorf("only %d records are decoded", n)
			}
			j.awaitSnapshot(path)
		})
	}
}

func TestAWorkerNamesAndReplacesADamagedSnapshot(t *testing.T) {
	j := newSnapshotJob(t)
	m := j.commit(history()[70:]...) // too few for the first snapshot of a worker
	j.start().reach(m)
	path := j.awaitSnapshot("")
	j.check(os.Truncate(path, 60))

	j.coordinatorLeft.Store(true)
	var logged bytes.Buffer
	worker := j.start(func(o *Options) { o.Logger = slog.New(slog.NewTextHandler(&logged, nil)) })
	worker.reach(m)
	j.awaitSnapshot(path)
	worker.Close()
	if !strings.Contains(logged.String(), "file=views/"+filepath.Base(path)+" ") {
		t.Errorf("the log does not name %s:\n%s", path, &logged)
	}
}

func TestARowWhoseTombstoneIsCompactedDoesNotReturn(t *testing.T) {
	j := newSnapshotJob(t)
	j.stored()
	j.commit(row{ID: "a", N: deleted})
	last := j.commit(row{ID: "c", N: 1})
	j.kafka.Compact()
	wantRows(t, j.start().reach(last).Rows, row{ID: "c", N: 1}, row{ID: "z", N: 1})
}

// kfake ignores the lag. It removes a tombstone, whose offset then looks unused.
func TestAnUnusedOffsetKeepsTheSnapshot(t *testing.T) {
	j := newSnapshotJob(t, "min.compaction.lag.ms=3600000")
	j.stored()
	j.kafka.Produce(j.topic, row{ID: "x", N: deleted}.record())
	last := j.commit(row{ID: "b", N: 1})
	j.kafka.Compact()
	in := j.start()
	wantRows(t, in.reach(last).Rows, row{ID: "a", N: 1}, row{ID: "b", N: 1}, row{ID: "z", N: 1})
	if loads, n := in.loads.Load(), j.decoded.Load(); loads != 1 || n != 2 {
		t.Errorf("%d loads have decoded %d records", loads, n)
	}
}

func TestASnapshotBeyondTheCutIsNotServed(t *testing.T) {
	j := newSnapshotJob(t)
	earlier := j.commit(slices.Repeat([]row{{ID: "a", N: 7}}, 30)...)
	j.stored()
	earlier.Checkpoint = j.last + 1
	wantRows(t, j.start().reach(earlier).Rows, row{ID: "a", N: 7})
}

func TestANewRunReloadsOnlyAViewWhoseRecordsWereReplaced(t *testing.T) {
	j := newSnapshotJob(t)
	in := j.start()
	in.reach(j.commit(row{ID: "z", N: 1}))
	for run, replaced := range []bool{false, true} {
		j.replaced.Store(replaced)
		m := j.commit()
		m.Run = fmt.Sprint(run)
		in.reach(m)
		if reloaded := in.loads.Load() > 1; reloaded != replaced {
			t.Errorf("run %d: %d loads", run, in.loads.Load())
		}
	}
}

func TestASnapshotBeyondTheBudgetIsReported(t *testing.T) {
	j := newSnapshotJob(t)
	j.store.Budget = 50
	in := j.start()
	in.reach(j.commit(history()...))
	in.awaitWarning("exceeds its budget")
	wantRows(t, in.reach(j.commit(row{ID: "a", N: deleted})).Rows, row{ID: "z", N: 1})
}

func TestRestartsAndCompactionsAgreeWithAModel(t *testing.T) {
	j, random, model := newSnapshotJob(t), rand.New(rand.NewPCG(1, 2)), map[string]row{}
	in := j.start()
	for range 40 {
		var rows []row
		for range 1 + random.IntN(40) {
			r := row{ID: fmt.Sprint(random.IntN(20)), N: deleted + random.IntN(3)}
			rows = append(rows, r)
			model[r.ID] = r
			if r.N == deleted {
				delete(model, r.ID)
			}
		}
		m := j.commit(rows...)
		if random.IntN(5) == 0 {
			j.kafka.Compact()
		}
		if random.IntN(3) == 0 {
			in.Close()
			in = j.start()
		}
		wantRows(t, in.reach(m).Rows, sorted(model)...)
	}
}
