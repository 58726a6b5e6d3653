// Package ahead replays the history for a rebuild in the process of the command, while the job runs on.
//
// It works in rounds, each of which catches up with the job's latest checkpoint. A round is an
// attempt with the same workers and correctors as the job has. Its input ends where a rebuild after
// that checkpoint would end it, so the job's own rebuild never has to go back. Rounds have no
// transactions and no outputs, and their checkpoints are in a scratch directory. Only Publish
// writes to the job's store.
//
// Package repair describes a rebuild, and owns its terms. The history is the input that Kafka still
// has. The cut is the input offsets at which the replay ends. A corrector compares the replayed
// rows with those in an output topic, and a correction is a record that makes the topic right.
package ahead

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/contracts/verifying"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
	"github.com/weirstream/weir/statestore"
)

// Options describe a replay.
type Options struct {
	Settings settings.Settings
	// Catalog is that of the job.
	Catalog *checkpoint.Catalog
	Request *checkpoint.Rebuild
	// DryRun is true if the replay only shows what a rebuild would change. Compare requires it.
	// Results for a new topic are then counted, whereas they would otherwise cause a NewTopicError.
	DryRun bool
	// Unmerged keeps the replay from merging changes. A dry run cannot repeat a part of its input. So
	// after an error of a merged row, its caller must begin another one with Unmerged.
	Unmerged bool
	// Verifies makes Compare count only the rows that are certain to differ; see certain.go.
	Verifies bool
	// Operators is set only with Verifies.
	Operators verifying.ByOperator
	// Stable has, by topic, the spans that the outputs had before the job's checkpoint was read. It
	// is set only with Verifies.
	Stable map[string][]scan.Span
	// Appends has the append topics that a verification compares. Floor, unless it is zero, is a time
	// before which it needs no record of a stream.
	Appends map[string]Expect
	Floor   time.Time
	// Unsettled are the topics for which the job held results back at its checkpoint. It is set only
	// with Verifies.
	Unsettled []string
	Progress  func(line string)
}

// Replay is the state of the rounds so far. One goroutine uses it.
type Replay struct {
	opts    Options
	scratch *statedir.Scratch
	env     worker.Env
	outputs *outputs
	// rounds counts the rounds so far, and serves as the attempt number of the latest one.
	rounds record.Attempt
	// latest is the location of the last local checkpoint, or empty. The coordinator of a round sets
	// it, and it is read only between rounds, so it needs no lock. Its digest is not kept, so
	// Catalog.Read is given "" in its place.
	latest string
	// A worker may merge several changes of a key into one row. unmerged is true once a round has
	// failed on such a row. Later rounds then do not merge changes.
	unmerged bool
	// overtakes is true once too many records have waited for a slow Go function. The barriers of
	// later rounds may then overtake records.
	overtakes bool
	// Offsets is the number of input offsets in the last round.
	Offsets int64
	// Stale has the number of the job's rows that each reloaded table lacks, if they were compared.
	Stale map[string]int64
	// Differing has the tables whose rows differ from the job's. It is nil unless the replay verifies.
	// Any other replay fails at such a table.
	Differing map[string]repair.TableDoubt
}

// Open prepares a replay. last, here and in the other functions, is the job's latest checkpoint.
// The caller closes the result.
func Open(ctx context.Context, o Options, last *checkpoint.Manifest) (*Replay, error) {
	r := &Replay{opts: o, outputs: &outputs{dryRun: o.DryRun, topics: map[string]*Difference{}}}
	r.Stale, r.unmerged = map[string]int64{}, o.Unmerged
	if o.Verifies {
		r.outputs.suspects, r.Differing = newKeySets(o.Unsettled), map[string]repair.TableDoubt{}
	}
	if err := r.open(ctx, last); err != nil {
		r.Close()
		return nil, err
	}
	r.outputs.unsteady = r.unsteadyTopics(last)
	return r, nil
}

// open sets up the environment of the local worker: a scratch directory with its own state
// directory and checkpoint store, and a connection to Kafka. After an error, Close releases what
// was opened.
func (r *Replay) open(ctx context.Context, last *checkpoint.Manifest) (err error) {
	if r.scratch, err = statedir.NewScratch(&r.opts.Settings); err != nil {
		return err
	}

	s := localSettings(r.opts.Settings, r.scratch, last)
	r.env = worker.Env{
		Settings: s, Writes: storeio.NewWrites(s), Metrics: admin.NewMetrics(), Status: status.NewTracker(s.Logger),
		JobStatus: func() jobstatus.Status { return jobstatus.Status{} }, Bystander: r.outputs,
		Verified: r.opts.Operators,
	}
	if r.env.Lease, err = statedir.TakeLease(s); err != nil {
		return err
	}
	store, err := checkpoint.NewDir(s.Checkpoint.Store.Dir)
	if err != nil {
		return err
	}
	r.env.JobCatalog = r.opts.Catalog
	if r.env.Catalog, err = checkpoint.NewCatalog(store, s.Job); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeoutCause(ctx, s.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	r.env.Kafka, err = kafka.Open(ctx, s.Kafka)
	return err
}

// fewSubtasks is the number of subtasks that a replay may always run, even if the settings give one
// instance fewer.
const fewSubtasks = 6

// localSettings turns the job's settings into those of a single instance that works in scratch. It
// uses as many subtasks as the job's checkpoint has, if they fit into one process, because the job
// can then restore the files as they are. Otherwise it uses one instance's share of the subtasks.
func localSettings(s settings.Settings, scratch *statedir.Scratch, last *checkpoint.Manifest) *settings.Settings {
	if s.Cluster != nil {
		s.Subtasks = max(s.Subtasks/max(s.Cluster.Expect, 1), 1)
	}
	ofJob := 0
	for _, h := range last.States {
		ofJob = max(ofJob, h.Subtask+1)
	}
	if ofJob > 0 && ofJob <= max(s.Subtasks, fewSubtasks) {
		s.Subtasks, s.FitsTopics = ofJob, false
	}

	s.Cluster, s.Tracer = nil, nil
	s.State.Dir = scratch.Path("state")
	s.Checkpoint.Store = checkpoint.Location{Dir: scratch.Path("checkpoints")}
	s.Logger = slog.New(warnings{s.Logger.Handler()})
	return &s
}

// warnings is a log handler that drops everything below a warning, and so the lines of a normal
// run.
type warnings struct{ slog.Handler }

// Enabled implements slog.Handler.
func (w warnings) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && w.Handler.Enabled(ctx, level)
}

// Close removes the local files.
func (r *Replay) Close() {
	if r.env.Kafka != nil {
		r.env.Kafka.Close()
	}
	if r.env.Lease != nil {
		r.env.Lease.Release()
	}
	if r.scratch != nil {
		_ = r.scratch.Close() // the next NewScratch deletes any leftovers
	}
}

// CatchUp replays the input up to the job's latest checkpoint. After an error that may be temporary,
// it continues from its own latest checkpoint, provided that the failed round has made one.
func (r *Replay) CatchUp(ctx context.Context, last *checkpoint.Manifest) error {
	for {
		at, _, err := r.resolve(ctx, last)
		if err != nil {
			return err
		}

		before := r.latest
		r.Offsets = repair.Distance(at.StartPositions(), at.Repair.Cut)
		_, err = r.run(ctx, at)
		if err == nil {
			return r.check(ctx, last)
		}
		// A dry run would count the results since its last checkpoint a second time.
		if ctx.Err() != nil || r.opts.DryRun {
			return err
		}
		// Only a round that does not merge changes can tell which input record is to blame. Such a
		// round has no merged rows, so this retry happens at most once.
		if failure.OfMergedRow(err) {
			r.unmerged = true
			continue
		}
		if failure.OfFunctionBacklog(err) {
			r.overtakes = true
			continue
		}
		// Give up after a round without a checkpoint, or an error that would recur.
		if r.latest == before || failure.IsFinal(err) {
			return err
		}
		r.env.Settings.Logger.Warn("the replay has failed, and continues from its last checkpoint", "error", err)
	}
}

// check returns a *repair.DoubtError if the last round has shown a risk that the user has not
// accepted in the request.
func (r *Replay) check(ctx context.Context, last *checkpoint.Manifest) error {
	m, err := r.env.Catalog.Read(ctx, r.latest, "")
	if err != nil {
		return err
	}
	job := repair.Job{
		Settings: r.env.Settings, Kafka: r.env.Kafka, Last: last, Catalog: r.opts.Catalog,
		Stale: r.Stale, Differing: r.Differing,
	}
	outcome, details, err := job.CompareTables(ctx, r.env.Catalog, m)
	if err != nil {
		return err
	}
	doubt := repair.CheckReplay(outcome, r.opts.Request.Accepted)
	if doubt != nil && details != "" {
		return fmt.Errorf("%w (%s)", doubt, details)
	}
	return doubt
}

// resolve returns the starting point of the next round, and the checkpoint that it continues, or nil.
func (r *Replay) resolve(
	ctx context.Context, last *checkpoint.Manifest,
) (at *restore.Point, previous *checkpoint.Manifest, err error) {
	if r.latest != "" {
		if previous, err = r.env.Catalog.Read(ctx, r.latest, ""); err != nil {
			return nil, nil, err
		}
	}

	r.rounds++
	// A dry run compares its results with what the job has written up to last. Final therefore makes
	// its round end exactly at the offsets of last, and emit all results that are due there.
	at, err = restore.ResolveRound(ctx, *r.env.Settings, r.env.Kafka, r.opts.Catalog, restore.Round{
		Request: r.opts.Request, Number: r.rounds, Run: checkpoint.NewRun(r.rounds, r.env.Lease.ID()),
		Last: last, Local: r.env.Catalog, Previous: previous, Final: r.opts.DryRun,
	})
	if err != nil {
		return nil, nil, err
	}
	if previous != nil {
		at.Lasting.Damage = previous.Damage
	} else if !r.opts.Floor.IsZero() {
		if err := r.skipToFloor(ctx, at); err != nil {
			return nil, nil, err
		}
	}
	r.showAppends(at)
	// Compare each output only up to where it ended at the job's checkpoint, because later records
	// are results of input beyond the cut. That is possible only if the topic has as many
	// partitions as it had then.
	for i, c := range at.Repair.Outputs {
		if ends := last.Written.Topic(c.Topic).Ends; len(ends) == len(c.To) {
			if at.Repair.Outputs[i].To, err = r.withForeignTail(ctx, &c, ends, last.Written.Producers); err != nil {
				return nil, nil, err
			}
		}
	}
	return at, previous, nil
}

// Publish copies the state after CatchUp to the job's store. The job's rebuild starts from there,
// and only has to read the input that has come since.
func (r *Replay) Publish(ctx context.Context) error {
	m, err := r.env.Catalog.Read(ctx, r.latest, "")
	if err != nil {
		return err
	}
	// State files are named by checkpoint, and the numbers must grow from file to file. The replay
	// may have taken more checkpoints than the job, so its files are renamed to count as those of
	// checkpoint 1.
	for i, h := range m.States {
		m.States[i] = statestore.Backdated(h)
	}

	head := r.opts.Catalog.HeadStart(r.opts.Request.ID)
	if err := head.Publish(ctx, m, r.env.Settings.Checkpoint.Store.Dir); err != nil {
		return fmt.Errorf("copying the new state to the checkpoint store: %w", err)
	}
	return nil
}
