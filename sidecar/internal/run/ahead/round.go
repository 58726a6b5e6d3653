package ahead

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/coordinator"
	"github.com/weirstream/weir/sidecar/internal/instance/tablefiles"
	"github.com/weirstream/weir/sidecar/internal/monitor/lasting"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// A round needs checkpoints, but has no cluster and no transactions. This file is the small
// coordinator that drives the one local worker, and writes the manifests to the scratch directory.

const (
	// interval is the time between two checkpoints of a replay, each of which shows its progress.
	interval = 5 * time.Second
	// look is the longest time between two checks for the end of a round.
	look = 500 * time.Millisecond
)

// round is the coordinator of one round: it triggers the checkpoints, stores their manifests, and
// stops the worker when the work is done.
type round struct {
	replay *Replay
	// at is the point from which the round starts.
	at          *restore.Point
	worker      worker.Worker
	tracker     *repair.Tracker
	coordinator *coordinator.Coordinator
	tables      []checkpoint.TableFile
	texts       topology.PlanTexts
	marks       readmark.Collector
	// committed is the ID of the round's latest committed checkpoint, or 0.
	committed atomic.Int64
	late      lasting.LateJudge
	mu        struct {
		sync.Mutex
		// damage has the records that the rounds so far have dropped as late. The job takes it over
		// with the head start.
		damage damage.List
		// delays has the unfinished work in the latest report of each subtask.
		delays map[int][]task.Delay
	}
}

// run runs one round from the given restore point. Its field Repair describes the rebuild, and
// names the phase to perform: Replaying reads the input up to the cut, and Correcting compares the
// results with the output topics. run returns the progress at the end of the round.
func (r *Replay) run(ctx context.Context, at *restore.Point) (*checkpoint.Repair, error) {
	n := &round{
		replay: r, at: at, tracker: repair.NewTracker(at.WrittenBefore, at.Repair),
		late: lasting.NewLateJudge(r.env.Settings.Graph, at.Repair, at.WrittenBefore),
	}
	env := r.env
	env.DefersErrors = n.hasInputLeft
	n.worker = worker.NewHost(env).Local(worker.NoLinks{})
	n.mu.damage, n.mu.delays = at.Lasting.Damage, map[int][]task.Delay{}
	n.texts.Seeks = at.Seeks.Text()
	defer n.worker.Close()
	if err := n.deploy(ctx); err != nil {
		return nil, err
	}

	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return n.worker.Run(ctx) })
	g.Go(func() error { return n.watch(ctx) })
	g.Go(func() error { return cmp.Or(n.coordinator.Run(ctx), errDrained) })
	if err := g.Wait(); !errors.Is(err, errDrained) {
		return nil, err
	}
	return n.tracker.Progress(), nil
}

// hasInputLeft reports whether no checkpoint has shown yet that all input is read. Until then, the round
// may have read one partition far ahead of another, and so fail on a row that the job never had.
func (n *round) hasInputLeft() bool {
	return n.committed.Load() == 0 || n.tracker.Progress().Remaining > 0
}

// errDrained ends the other goroutines of a round once its coordinator has stopped without an
// error.
var errDrained = errors.New("drained")

// deploy creates the coordinator, and restores all subtasks of the job on the local worker.
func (n *round) deploy(ctx context.Context) error {
	env, at := &n.replay.env, n.at
	tables, err := tablefiles.Choose(ctx, tablefiles.Options{
		Files: env.Settings.Graph.Files(), Store: env.Catalog, Run: at.Run, Logger: env.Settings.Logger,
	}, at.Base.TableFiles)
	if err != nil {
		return err
	}
	n.tables = tables.Stored()

	n.coordinator, err = coordinator.New(coordinator.Options{
		Core: barrier.CoordinatorOptions{
			Attempt: at.Number, Subtasks: at.Plan.Subtasks, Next: at.Base.Checkpoint + 1, MaxInFlight: 1,
		},
		Interval: interval, Transactions: noTransactions{}, Checkpoints: n, Subtasks: n.worker, Observer: n,
	})
	if err != nil {
		return err
	}

	d, err := worker.SpecOf(env.Settings, env.Kafka, at)
	if err != nil {
		return err
	}
	only := control.Member{ID: env.Settings.Instance}
	for subtask := range d.Subtasks {
		only.Subtasks = append(only.Subtasks, subtask)
	}
	d.Members, d.TableFiles = []control.Member{only}, n.tables
	d.Merges = !n.replay.unmerged
	// A dry run must not repeat a round, because it would count some results twice. So its barriers
	// may overtake from the start if records can wait for a Go function.
	pauses := func(st topology.Step) bool { return st.Retries }
	if n.replay.overtakes || n.replay.opts.DryRun && slices.ContainsFunc(at.Plan.Steps, pauses) {
		worker.AllowOvertaking(&d)
	}
	return n.worker.Deploy(ctx, d, n.report)
}

func (n *round) report(ctx context.Context, r control.Report) error {
	n.tracker.Report(&r)
	n.marks.Add(int64(r.Checkpoint), r.Marks)
	n.addLate(r.Late)
	if r.Acknowledges() {
		n.mu.Lock()
		n.mu.delays[r.Subtask] = r.Delays
		n.mu.Unlock()
	}
	return n.coordinator.Report(ctx, r.Report)
}

// awaited names the steps that had unfinished work at the latest checkpoint.
func (n *round) awaited() (steps []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, delays := range n.mu.delays {
		for _, d := range delays {
			for _, i := range d.At {
				steps = append(steps, topology.SubjectOf(n.replay.env.Settings.Graph, n.at.Plan.Steps[i].Name))
			}
		}
	}
	slices.Sort(steps)
	return slices.Compact(steps)
}

// addLate adds the late records of a report to the damage of the replay, and returns that.
func (n *round) addLate(late []control.LateRecords) damage.List {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mu.damage = n.late.Add(n.mu.damage, late)
	return n.mu.damage
}

// watch shows the progress, and drains the round when its phase is done.
func (n *round) watch(ctx context.Context) error {
	shown := newMeter(n.replay.Offsets, time.Now())
	for seen := int64(0); n.tracker.Await(ctx, look) == nil; {
		latest := n.committed.Load()
		r := n.tracker.Progress()
		if r.Done {
			n.coordinator.Stop()
			return nil
		}

		advanced := latest > seen
		seen = latest
		if advanced {
			shown.awaited = n.awaited()
			shown.show(r, time.Now(), n.replay.opts.Progress)
			if err := n.collect(ctx, record.CheckpointID(latest)); err != nil {
				return err
			}
		}
		// Only a checkpoint can show that the phase is done. So once all input is read, ask for the
		// next one without waiting for the interval. The phase Correcting has no input to read, so
		// each commit would at once cause another checkpoint. In that phase, ask only if no
		// checkpoint was committed since the previous check. Remaining, the number of unread input
		// offsets, is measured at checkpoints, so it counts only after the round's first one (seen > 0).
		if seen > 0 && r.Remaining == 0 && (r.In(checkpoint.Replaying) || !advanced) {
			if err := n.coordinator.Report(ctx, worker.CheckpointRequest(n.at.Number)); err != nil {
				return err
			}
		}
	}
	return nil
}

// collect deletes the scratch files that the committed checkpoint does not need.
func (n *round) collect(ctx context.Context, committed record.CheckpointID) error {
	n.worker.Committed(committed)
	keep := checkpoint.Retention{Keep: 1, Committed: committed, Run: n.at.Run}
	_, err := n.replay.env.Catalog.Collect(ctx, keep, time.Now())
	return err
}

// Prepare implements coordinator.Checkpoints. The manifest also keeps the positions of sources that
// the pipeline no longer has (UnreadPositions), so that they can continue if they are added again.
func (n *round) Prepare(ctx context.Context, done coordinator.Complete) (record.Blob, error) {
	plan, states := n.texts.Next(n.at.Plan, n.at.Cutoffs, done.States)
	m := &checkpoint.Manifest{
		Checkpoint: done.Checkpoint, Parent: done.Checkpoint - 1, Attempt: done.Attempt, Run: n.at.Run,
		Created: time.Now().UTC(), Groups: n.at.Plan.Groups, Plan: plan, Outputs: n.at.Written(), TableFiles: n.tables,
		Positions: slices.Concat(done.Positions, n.at.UnreadPositions()), States: states, InFlight: done.InFlight,
		Marks: n.marks.Take(int64(done.Checkpoint)), Damage: n.addLate(nil),
	}
	n.tracker.Complete(m)
	return n.replay.env.Catalog.Write(ctx, m)
}

// Committed implements coordinator.Checkpoints.
func (n *round) Committed(id record.CheckpointID, manifest record.Blob) {
	n.replay.latest = manifest.Name
	n.tracker.Committed(id)
	n.committed.Store(int64(id))
}

// Phase implements coordinator.Observer.
func (*round) Phase(record.CheckpointID, string, time.Duration) {}

// noTransactions serves a coordinator that is configured with no transaction slots. Such a
// coordinator calls only CommitOffsets, so the embedded interface can stay nil.
type noTransactions struct{ coordinator.Transactions }

// CommitOffsets leaves the job's consumer group alone.
func (noTransactions) CommitOffsets(context.Context, record.Identity, []record.Position) error {
	return nil
}
