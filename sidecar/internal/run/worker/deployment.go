package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/internal/base/progress"
	"github.com/weirstream/weir/internal/broker/topiclimits"
	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/deliver"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/sidecar/internal/monitor/load"
	"github.com/weirstream/weir/sidecar/internal/state/correct"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// This file builds the parts of a Deployment from the coordinator's message, runs them, and passes
// the coordinator's calls on to the subtasks. Host.restore has the order in which they are built.

// Deployment is the part of one attempt that runs in this instance: its subtasks with their
// consumer, writer, state and channels.
type Deployment struct {
	env Env
	// uncommitted is shared with the Host. It is true while this process may have processed records
	// that are not committed, so that a stop needs a final checkpoint. Begin sets it.
	uncommitted *atomic.Bool
	// filesNeeded is shared with the Host. It is the number of open files that the last warning of
	// checkFiles has asked for.
	filesNeeded *atomic.Int64
	// slot is shared with the Host. Close empties it, which lets the next deployment be restored.
	slot <-chan struct{}
	// limits is shared with the Host. It has the limits that the output topics set for records.
	limits *topiclimits.Registry
	// deploy is the coordinator's description of the attempt.
	deploy control.Deploy
	plan   *topology.Plan
	// report takes the acknowledgements to the coordinator.
	report Reporter
	// local are the subtasks of this instance; wakers and subtasks have an entry for each subtask
	// of the job, nil for others'.
	local    []int
	wakers   []task.Waker
	subtasks []*task.Subtask
	// correctors is like subtasks, and has only nil outside a repair.
	correctors []*correct.Corrector
	consumer   *consumer.Consumer
	writer     *txsink.Writer
	mesh       *exchange.Mesh
	states     *states
	// conns are the connections to the other members, each of which carries a link of the mesh.
	conns map[string]Conn
	// restored are the records that were in flight at the checkpoint.
	restored *task.Replay
	// identities has the Kafka transaction of each checkpoint that is not committed yet.
	identities identities
	// deliveries passes the topics of sinks on to services, databases and files.
	deliveries *deliver.Group
	// meter is nil until Run has started.
	meter atomic.Pointer[load.Meter]
	// ends has the ends of the input partitions while fetching is paused, for the status.
	ends logEnds
	// flush tracks the calls of Flush at the end of a bounded run.
	flush flushes
	// redriven keeps a replay from counting both a failed record and the copy that weir dlq redrive
	// has appended to the input. It is nil outside a replay.
	redriven *redriveFilter
	// lateness has the counts of late records that earlier acknowledgements have reported.
	lateness reportedLateness
	losses   losses
	gaps     *gapGuard
	rates    rateReader
}

// Spec returns the message from which the deployment was restored.
func (dep *Deployment) Spec() control.Deploy { return dep.deploy }

// Subtasks returns the subtasks that run in this instance.
func (dep *Deployment) Subtasks() []int { return dep.local }

// buildMesh makes the channels between all subtasks of the job that begin or end here. The mesh
// identifies another instance by its index in deploy.Members, and this one by exchange.Here. An
// edge without a Route is a forward edge: its records stay in their subtask.
func (dep *Deployment) buildMesh() {
	peers := make([]int, dep.plan.Subtasks)
	for i, m := range dep.deploy.Members {
		if m.ID == dep.env.Settings.Instance {
			i = exchange.Here
		}
		for _, subtask := range m.Subtasks {
			peers[subtask] = i
		}
	}
	var silence time.Duration
	if dep.env.Settings.Cluster != nil {
		silence = dep.env.Settings.Cluster.MemberTimeout
	}
	dep.mesh = exchange.NewMesh(exchange.MeshOptions{
		Silence: silence,
		Edges:   len(dep.plan.Edges), Subtasks: dep.plan.Subtasks, Sources: len(dep.plan.Sources), Groups: dep.plan.Groups,
		Limit: dep.env.Settings.Buffers.Exchange, Now: time.Now,
		Peer: func(subtask int) int { return peers[subtask] }, Peers: len(dep.deploy.Members),
		Forward: func(edge int) bool { return dep.plan.Edges[edge].Route == nil }, Wake: dep.wake,
	})
}

// makePlan rebuilds the coordinator's plan from this instance's own pipeline and the choices in the
// coordinator's message. It fails if the digests of the two plans differ, or if the instances were
// started with different savepoints. It then finds the local subtasks, and gives each a waker.
func (dep *Deployment) makePlan() (err error) {
	d := dep.deploy
	dep.plan, err = topology.NewPlanWithWidths(dep.graph(), d.Partitions, d.Widths, d.Subtasks, d.Groups)
	if err != nil {
		return &failure.PlanError{Cause: err}
	}
	dep.plan.SetCanonicalKeys(d.CanonicalKeys)
	dep.plan.SetFeatures(d.Features)
	dep.plan.SetFormerOutputs(d.FormerOutputs)
	dep.plan.KeepSourceNames(d.Positions)
	// After the restore of a savepoint, or in a job without transactions, the output topics may hold
	// rows that are newer than the restored state.
	dep.plan.OutputsAhead = d.Savepoint != "" || !dep.env.Settings.ExactlyOnce()
	limitMerging(dep.plan, &d, dep.env.Settings)
	dep.noteRewinds()
	// The backfill is the coordinator's list of stored rows to recompute from. If it does not fit
	// this plan, the two instances have different pipelines.
	if err := dep.plan.SetBackfill(d.Backfill); err != nil {
		return &failure.OtherPipelineError{Instance: dep.env.Settings.Instance}
	}
	if plans.Digest(dep.plan, dep.env.Settings.Graph) != d.Plan {
		return &failure.OtherPipelineError{Instance: dep.env.Settings.Instance}
	}
	if err := dep.sameSavepoint(); err != nil {
		return err
	}
	dep.wakers, dep.subtasks = make([]task.Waker, d.Subtasks), make([]*task.Subtask, d.Subtasks)
	dep.correctors = make([]*correct.Corrector, d.Subtasks)
	for _, m := range d.Members {
		if m.ID != dep.env.Settings.Instance {
			continue
		}
		dep.local = m.Subtasks
	}
	for _, i := range dep.local {
		dep.wakers[i] = task.NewWaker()
	}
	return nil
}

func (dep *Deployment) wake(subtask int) { dep.wakers[subtask].Wake() }

// identify obtains a producer ID for the idempotent writes of a job without transactions. It has a
// timeout so that an instance that cannot reach Kafka reports that, because others may reach it.
func (dep *Deployment) identify(ctx context.Context) error {
	if dep.env.Settings.ExactlyOnce() {
		return nil
	}
	asking, cancel := progress.WithTimeout(ctx, dep.env.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	return dep.writer.Identify(asking)
}

func (dep *Deployment) buildWriter() {
	set := dep.env.Settings
	dep.writer = txsink.NewWriter(dep.env.Kafka, txsink.WriterOptions{
		Outputs: plans.Outputs(dep.plan), Subtasks: dep.plan.Subtasks, Wake: dep.wake, Transactional: set.ExactlyOnce(),
		Acked:  func(subtask int, n record.CheckpointID) { dep.subtasks[subtask].Written(n) },
		Buffer: int64(set.Buffers.Sink), BatchRecords: set.Buffers.BatchRecords, BatchBytes: set.Buffers.BatchBytes,
		Codec: set.Buffers.Compression, Linger: linger(set), RequestTimeout: set.Kafka.RequestTimeout,
		RefusedFor: set.WriteTimeout(), Logger: set.Logger,
		Limits: dep.limits, Warn: dep.env.Status.Warn,
	})
}

// outputConfigs returns the loader of the limits of all output topics. That includes the former
// outputs, which the job's transaction still covers although no sink names them any more.
func (dep *Deployment) outputConfigs() outputConfigs {
	topics := dep.env.Settings.Graph.Outputs(dep.deploy.Partitions.Topics())
	topics = append(topics, dep.deploy.FormerOutputs.Topics()...)
	return outputConfigs{cluster: dep.env.Kafka, topics: topics, limits: dep.limits, logger: dep.env.Settings.Logger}
}

// linger returns the linger time of fetches and of results. Transactional results are invisible
// before their barrier, which flushes them. Without transactions, lingering would delay consumers,
// so it is 0.
func linger(s *settings.Settings) time.Duration {
	if !s.ExactlyOnce() {
		return 0
	}
	return min(s.Checkpoint.Interval/10, 100*time.Millisecond)
}

// unreachableTimeout returns how long an instance keeps its subtasks while it reaches no broker.
// Other instances may still reach them. A single instance waits indefinitely.
func unreachableTimeout(s *settings.Settings) time.Duration {
	if s.Cluster == nil {
		return 0
	}
	return time.Minute
}

// buildConsumer creates the consumer of the partitions that the local subtasks read, at the
// restored positions. It also notes the ID of each source's topic in the plan.
func (dep *Deployment) buildConsumer(ctx context.Context) (err error) {
	set := dep.env.Settings
	asking, cancel := progress.WithTimeout(ctx, set.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	dep.gaps = newGapGuard(dep)
	dep.consumer, err = consumer.New(asking, dep.env.Kafka, consumer.Options{
		Sources:   inputs.ForConsumer(set, dep.deploy.Edit, dep.plan.Sources, dep.deploy.Positions),
		Positions: inputs.WithoutDeleted(set.Graph, dep.plan.Sources, dep.deploy.Positions), Ends: dep.deploy.Ends,
		Subtasks: dep.plan.Subtasks, Wake: dep.wake, Owner: dep.owner, Skipped: dep.seeks().Unconditional().Skipped,
		Prefetch: set.Buffers.Prefetch, FetchBytes: set.Buffers.FetchBytes, MaxWait: set.Buffers.FetchWait,
		Linger: linger(set), Discovery: set.Discovery, Omits: dep.filterRedriven(), Lost: dep.losses.ofSource,
		Marks: dep.deploy.Marks, Compacted: dep.gaps.check,
		UnheardAfter: unreachableTimeout(set), MissingAfter: set.Timeouts.Missing, Logger: set.Logger,
	})
	// sameRemotes fails if this instance reaches other Kafka clusters than the coordinator does. Its
	// error takes precedence: the wrong cluster may have caused the error of consumer.New, and a
	// mistake of this instance alone must not end the job.
	if err = cmp.Or(dep.sameRemotes(), err); err != nil {
		return err
	}
	for i := range dep.plan.Sources {
		dep.plan.Sources[i].TopicID = dep.consumer.TopicID(i)
	}
	return nil
}

// owner returns the subtask that reads a partition, or consumer.Elsewhere unless that subtask runs
// in this instance. A partition that was added after the plan was made goes to the subtask with its
// number, modulo the number of subtasks. If the source has event time, no subtask reads the added
// partition in this attempt, because the watermarks cover only the planned partitions. The
// coordinator starts a new attempt for it.
func (dep *Deployment) owner(source, partition int32) int {
	subtask := int(partition) % dep.plan.Subtasks
	if owners := dep.plan.Sources[source].Owner; int(partition) < len(owners) {
		subtask = int(owners[partition])
	} else if dep.plan.Sources[source].Time.IsEventTime() {
		return consumer.Elsewhere
	}
	if dep.wakers[subtask] == nil {
		return consumer.Elsewhere
	}
	return subtask
}

// addSubtasks builds and restores the subtasks, as many at once as there are processors.
//
// It first locks the state directory again, in case that was removed while the process ran. It then
// looks for files of the checkpoint on the local disk. That must come before prefetch, which does
// nothing without the pool of files that findLocalFiles sets up.
func (dep *Deployment) addSubtasks(ctx context.Context) error {
	if err := dep.env.Lease.Renew(dep.env.Settings); err != nil {
		return err
	}
	if err := dep.states.findLocalFiles(); err != nil {
		return err
	}
	stop := dep.states.prefetch(ctx, dep.local)
	defer stop()

	dep.watchRates()
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(runtime.GOMAXPROCS(0))
	for _, i := range dep.local {
		g.Go(func() error {
			if err := dep.addSubtask(ctx, i); err != nil {
				return fmt.Errorf("subtask %d: %w", i, err)
			}
			return nil
		})
	}
	return g.Wait()
}

// addSubtask builds subtask i, and restores its state. A subtask starts paused if the checkpoint
// has in-flight records for any subtask; see Resume.
//
// SettleTimeout is how long a barrier waits for unfinished work. The checkpoint's transaction is
// open meanwhile, so the wait may use only a small share, a tenth, of the transaction's timeout.
func (dep *Deployment) addSubtask(ctx context.Context, i int) error {
	corrector, err := dep.addCorrector(ctx, i)
	if err != nil {
		return err
	}
	dep.subtasks[i], err = task.New(task.Options{
		Index: i, Plan: dep.plan, Attempt: dep.deploy.Attempt, Waker: dep.wakers[i], Source: dep.consumer.Lane(i),
		Sink: dep.sinkOf(i), Corrector: corrector, Cut: dep.cut(), ActiveAtCut: dep.activeAtCut(), Muted: dep.muted(),
		State: func(step int) (task.State, error) { return dep.states.store(ctx, i, step) }, Mesh: dep.mesh,
		Idleness:  dep.deploy.Idleness,
		Positions: dep.consumer.Positions(i), JobPositions: dep.deploy.Positions,
		InFlight: dep.env.Settings.Checkpoint.InFlight,
		Report:   dep.acknowledge, ReportIdle: dep.deploy.ReportIdle, Logger: dep.env.Settings.Logger,
		Tracer: dep.env.Settings.Tracer, Skipped: dep.isSkipped, ReplayEnds: dep.deploy.ReplayEnds,
		AllowedDelay: time.Duration(dep.deploy.Late.DelayMillis) * time.Millisecond, AllowedUntil: dep.deploy.Late.Until,
		Alignment: dep.alignment(), Restored: dep.restored.Restored(i), Paused: len(dep.deploy.InFlight) > 0,
		Rereads: dep.restored.Rereads(i), StopPatience: dep.env.Settings.StopPatience(),
		SettleTimeout:      min(task.DefaultSettleTimeout, dep.env.Settings.Timeouts.Transaction/10),
		Synchronous:        dep.env.Settings.State.Synchronous,
		StartingWatermarks: dep.deploy.StartingWatermarks, ReadAhead: dep.env.Settings.Buffers.ReadAhead,
		Bounded: dep.env.Settings.Bounded, NoRetries: dep.env.Settings.Bounded,
		Finite: dep.env.Settings.Until != "", Cutoffs: dep.deploy.Cutoffs, Sample: dep.samplerOf(i),
		Keep: dep.keepInFlight, SpillDir: dep.env.Settings.State.Dir, Verified: dep.env.Verified,
		DelayedUntil: dep.delayedUntil(), DefersErrors: dep.env.DefersErrors,
	})
	if err == nil {
		dep.noteMatchedJoins(i)
	}
	return err
}

// acknowledge forwards a subtask's report to the coordinator. To the acknowledgement of a
// checkpoint, it adds what the subtask itself does not know: the delivery cursors, the last
// completed Flush, the transaction with its written offsets, and the progress of a repair. It also
// records the durations of the checkpoint's phases in the metrics.
func (dep *Deployment) acknowledge(ctx context.Context, r task.Report) error {
	if !r.Acknowledges() {
		return dep.report(ctx, control.Report{Report: r})
	}
	m := dep.env.Metrics
	m.Phase(admin.PhaseAlign, r.Align)
	m.Phase(admin.PhaseFreeze, r.Freeze)
	m.Phase(admin.PhasePersist, r.Persist)
	m.Phase(admin.PhaseWrite, r.Write)
	// Read flushed before the cursors. Otherwise the report could call a Flush complete, but carry
	// cursors from before its deliveries.
	flushed := record.CheckpointID(dep.flush.done.Load())
	full := control.Report{Report: r, Flushed: flushed, Cursors: dep.deliveries.Snapshot(ctx, r.Checkpoint, r.Subtask)}
	full.Losses = append(dep.losses.list(), dep.newSnapshots(&r)...)
	full.Late = dep.takeLate(r.Subtask)
	full.Marks = dep.gaps.marksOf(dep.consumer, &r)
	full.Totals, full.Rates = dep.totalsOf(r.Subtask), dep.ratesOf(r.Subtask)
	if dep.env.Settings.ExactlyOnce() {
		full.Identity = dep.identities.get(r.Checkpoint)
		full.Written = dep.writer.LastOffsets(r.Subtask, full.Identity)
		full.Lateness = dep.lateness.next(r.Subtask, dep.subtasks[r.Subtask].Stats())
		full.Redriven = dep.redriven.Crossed()
		dep.showLate(dep.subtasks[r.Subtask].Stats())
	}
	if c := dep.correctors[r.Subtask]; c != nil {
		full.Tallies = c.TakeTallies(r.Checkpoint)
	}
	return dep.report(ctx, full)
}

// endIdleness makes the coordinator take a checkpoint after checkpoint n, even if the job reads no
// records. Such a job would otherwise wait for checkpoint.idle_interval.
func (dep *Deployment) endIdleness(ctx context.Context, n record.CheckpointID) error {
	return dep.report(ctx, control.Report{Report: task.Report{Awoke: true, Attempt: dep.deploy.Attempt, Checkpoint: n}})
}

// Begin starts the subtasks. first is the transaction to which they write until the first barrier.
func (dep *Deployment) Begin(first record.Identity) {
	dep.uncommitted.Store(true)
	dep.identities.set(dep.deploy.Checkpoint+1, first)
	for _, i := range dep.local {
		dep.subtasks[i].Begin(first)
	}
}

// Resume lets the subtasks read input after all in-flight records have been replayed.
func (dep *Deployment) Resume() {
	for _, i := range dep.local {
		dep.subtasks[i].Resume()
	}
}

// Trigger injects a barrier into each local subtask. b.Next is the transaction for the results
// after the barrier. The final barrier of an attempt also stops the deliveries.
func (dep *Deployment) Trigger(b record.Barrier) {
	if b.Final {
		dep.deliveries.Stop(b.Checkpoint)
	}
	dep.identities.set(b.Checkpoint+1, b.Next)
	// The consumer does not delay fetches (see linger) just before the next barrier, so that records
	// do not miss it. If that barrier comes early, at most the records of one linger time miss it.
	dep.consumer.ExpectBarrier(time.Now().Add(dep.env.Settings.Checkpoint.Interval))
	for _, i := range dep.local {
		dep.subtasks[i].Trigger(b)
		failpoint.Pass(failpoint.BarriersOut)
	}
}

// Committed handles the commit of checkpoint n. It forgets the transactions up to and including
// that of n, and lets the stores drop what they keep for the checkpoints before n. It also records
// the commit in the state directory and in the status.
func (dep *Deployment) Committed(n record.CheckpointID) {
	dep.env.Lease.NoteCommit()
	dep.identities.forget(n)
	dep.states.committed(n)
	dep.checkFiles()
	dep.env.Status.NoteCommit(dep.env.Catalog.Ref(n, dep.deploy.Run))
}

// Run processes records until ctx ends or a part fails.
func (dep *Deployment) Run(ctx context.Context) error {
	dep.warnOfWaitingSeeks()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return dep.consumer.Run(ctx) })
	g.Go(func() error { return dep.gaps.run(ctx, dep.endIdleness) })
	dep.runOutputs(ctx, g)
	g.Go(func() error {
		dep.outputConfigs().watch(ctx, dep.env.Settings.Discovery)
		return nil
	})
	g.Go(func() error {
		dep.logOutages(ctx)
		return nil
	})
	g.Go(func() error {
		storeio.Audit(ctx, dep.env.Settings, dep.env.Status.WarnUntilWithdrawn, dep.replaceLostFiles)
		return nil
	})
	g.Go(func() error { return dep.runMeter(ctx) })
	g.Go(func() error { return dep.watchLogEnds(ctx) })
	g.Go(func() error { return dep.runBounded(ctx) })
	g.Go(func() error { return dep.readOutputs(ctx) })
	g.Go(func() error {
		dep.logNotices(ctx)
		return nil
	})
	for _, i := range dep.local {
		g.Go(func() error { return dep.offerSkip(dep.subtasks[i].Run(ctx)) })
	}
	for i, m := range dep.deploy.Members {
		if conn := dep.conns[m.ID]; conn != nil {
			g.Go(func() error {
				err := dep.mesh.Link(i, conn).Run(ctx)
				if errors.Is(err, exchange.ErrProtocol) {
					conn.Refuse(peer.ReasonFrame, err)
				}
				return dep.linkLost(ctx, m.ID, err)
			})
		}
	}
	return g.Wait()
}

// linkLost handles a broken link to another member. That is usually a symptom: the member has
// failed or is lost, and the coordinator is about to learn why. linkLost therefore waits for
// MemberTimeout before it reports a LinkError, so that the attempt can end with the root cause.
func (dep *Deployment) linkLost(ctx context.Context, member string, err error) error {
	wait := time.NewTimer(dep.env.Settings.Cluster.MemberTimeout)
	defer wait.Stop()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-wait.C:
		return &failure.LinkError{Instance: member, Cause: err}
	}
}

// Close frees the resources of the deployment, after Run. The receiver may be nil.
func (dep *Deployment) Close() {
	if dep == nil {
		return
	}
	for _, c := range dep.conns {
		_ = c.Close() // most often it is closed already
	}
	if dep.states != nil {
		dep.states.close()
	}
	<-dep.slot
}

// identities maps a checkpoint to the Kafka transaction in which its results are written.
type identities struct {
	mu sync.Mutex
	of map[record.CheckpointID]record.Identity
}

func (i *identities) set(n record.CheckpointID, id record.Identity) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.of[n] = id
}

func (i *identities) get(n record.CheckpointID) record.Identity {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.of[n]
}

// forget drops the transactions of the checkpoints up to and including n.
func (i *identities) forget(n record.CheckpointID) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for c := range i.of {
		if c <= n {
			delete(i.of, c)
		}
	}
}

// sameSavepoint checks that this instance was started with the same savepoint as the coordinator.
// Once a later checkpoint is committed (deploy.Restoring is false), the instance may also name none.
func (dep *Deployment) sameSavepoint() error {
	told := dep.env.Settings.Restore.Savepoint
	if told == dep.deploy.Savepoint || told == "" && !dep.deploy.Restoring {
		return nil
	}
	return &failure.OtherSavepointError{Instance: dep.env.Settings.Instance, Told: told, Savepoint: dep.deploy.Savepoint}
}
