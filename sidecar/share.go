package sidecar

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/internal/failpoint"
	"github.com/weirstream/weir/internal/peer"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/plans"
	"github.com/weirstream/weir/sidecar/internal/process"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/sidecar/internal/storeio"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// share is what this instance does of an attempt: it reads, processes and writes for the subtasks that it was given.
type share struct {
	job    *Job
	deploy control.Deploy
	plan   *topology.Plan
	// report takes the acknowledgements to the coordinator.
	report func(context.Context, control.Report) error
	// local are the subtasks of this instance; wakers and subtasks have an entry for each subtask of the job, nil for others'.
	local    []int
	wakers   []task.Waker
	subtasks []*task.Subtask
	consumer *consumer.Consumer
	writer   *txsink.Writer
	mesh     *exchange.Mesh
	states   *states
	// conns are the connections to the other members, each of which carries a link of the mesh.
	conns map[string]member
	// restored are the records that were in flight at the checkpoint, by subtask.
	restored map[int][]task.Restored
	// identities are the transactions that checkpoints not yet reported are written in.
	identities identities
}

// newShare restores this instance's share of an attempt. What it opened is closed by close, also after an error.
func (j *Job) newShare(ctx context.Context, d control.Deploy, report func(context.Context, control.Report) error) (*share, error) {
	select {
	case j.slot <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	j.noteCommit(checkpoint.Ref{Checkpoint: d.Checkpoint, Location: d.Manifest})
	s := &share{job: j, deploy: d, report: report, identities: identities{of: map[record.CheckpointID]record.Identity{}}}
	if err := s.makePlan(); err != nil {
		return s, err
	}
	if own := j.cluster.ID(); own != d.Kafka && own != "" && d.Kafka != "" {
		return s, &OtherKafkaError{Own: own, Coordinator: d.Kafka}
	}
	s.checkFiles()
	if peers := j.peers.Load(); peers != nil { // first, for the others may take longer to restore
		var err error
		if s.conns, err = peers.links.open(ctx, d); err != nil {
			return s, fmt.Errorf("connect to the other instances: %w", err)
		}
	}
	s.outputConfigs().load(ctx)
	s.buildWriter()
	if err := s.identify(ctx); err != nil {
		return s, err
	}
	if err := s.buildConsumer(ctx); err != nil {
		return s, err
	}
	s.buildMesh()
	s.states = &states{
		settings: j.settings, plan: s.plan, local: len(s.local), run: d.Run, writes: j.writes, restore: d.States,
		files: storeio.RetryDownloads(j.catalog, j.settings.Logger),
	}
	s.states.makeShared()
	var err error
	if s.restored, err = s.restoreInFlight(ctx); err == nil {
		err = s.addSubtasks(ctx)
	}
	if err != nil {
		return s, failure.WrapCheckpoint(j.writes.WrapRestore(err, d.Checkpoint), j.settings.Job, d.Checkpoint, d.Manifest)
	}
	failpoint.Pass(failpoint.Restored)
	return s, nil
}

// buildMesh makes the channels between all subtasks of the job that begin or end here. The peers are numbered as the members.
func (s *share) buildMesh() {
	peers := make([]int, s.plan.Subtasks)
	for i, m := range s.deploy.Members {
		if m.ID == s.job.settings.Instance {
			i = exchange.Here
		}
		for _, subtask := range m.Subtasks {
			peers[subtask] = i
		}
	}
	var silence time.Duration
	if s.job.settings.Cluster != nil {
		silence = s.job.settings.Cluster.MemberTimeout
	}
	s.mesh = exchange.NewMesh(exchange.MeshOptions{
		Silence: silence,
		Edges:   len(s.plan.Edges), Subtasks: s.plan.Subtasks, Sources: len(s.plan.Sources), Groups: s.plan.Groups,
		Limit: s.job.settings.Buffers.Exchange,
		Peer:  func(subtask int) int { return peers[subtask] }, Peers: len(s.deploy.Members),
		Forward: func(edge int) bool { return s.plan.Edges[edge].Route == nil }, Wake: s.wake,
	})
}

// makePlan makes the coordinator's plan again.
func (s *share) makePlan() (err error) {
	d := s.deploy
	newPlan := topology.NewBasicPlan
	if d.Checks {
		newPlan = topology.NewPlanWithGroups
	}
	if s.plan, err = newPlan(s.job.settings.Graph, d.Partitions, d.Subtasks, d.Groups); err != nil {
		return &PlanError{Cause: err}
	}
	s.plan.SetCanonicalKeys(d.CanonicalKeys)
	if plans.Digest(s.plan, s.job.settings.Graph) != d.Plan {
		return &OtherPipelineError{Instance: s.job.settings.Instance}
	}
	if err := s.sameSavepoint(); err != nil {
		return err
	}
	s.wakers, s.subtasks = make([]task.Waker, d.Subtasks), make([]*task.Subtask, d.Subtasks)
	for _, m := range d.Members {
		if m.ID != s.job.settings.Instance {
			continue
		}
		s.local = m.Subtasks
	}
	for _, i := range s.local {
		s.wakers[i] = task.NewWaker()
	}
	return nil
}

func (s *share) wake(subtask int) { s.wakers[subtask].Wake() }

// identify gets the writer a producer id where no transaction has one. An instance that does not reach Kafka must say so, for others may.
func (s *share) identify(ctx context.Context) error {
	if s.job.settings.ExactlyOnce() {
		return nil
	}
	asking, cancel := context.WithTimeoutCause(ctx, s.job.settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	return s.writer.Identify(asking)
}

func (s *share) buildWriter() {
	set := s.job.settings
	_, linger := lingers(set)
	s.writer = txsink.NewWriter(s.job.cluster, txsink.WriterOptions{
		Outputs: plans.Outputs(s.plan), Subtasks: s.plan.Subtasks, Wake: s.wake, Transactional: set.ExactlyOnce(),
		Acked:  func(subtask int, n record.CheckpointID) { s.subtasks[subtask].Written(n) },
		Buffer: int64(set.Buffers.Sink), BatchRecords: set.Buffers.BatchRecords, BatchBytes: set.Buffers.BatchBytes,
		Codec: set.Buffers.Compression, Linger: linger, RequestTimeout: set.Kafka.RequestTimeout, RefusedFor: settings.WriteTimeout(set), Logger: set.Logger,
		Limits: &s.job.limits, Warn: s.job.warnings.add,
	})
}

func (s *share) outputConfigs() outputConfigs {
	_, topics := s.job.settings.Graph.Topics()
	return outputConfigs{cluster: s.job.cluster, topics: topics, limits: &s.job.limits, logger: s.job.settings.Logger}
}

// lingers are how long records may wait for others before they are fetched, and results before they are sent. Results of a transaction are not seen before
// its barrier, which sends all at once; without transactions readers would wait for them.
func lingers(s *Settings) (fetch, results time.Duration) {
	if !s.ExactlyOnce() {
		return 0, 0
	}
	return min(s.Checkpoint.Interval/20, 5*time.Millisecond), min(s.Checkpoint.Interval/10, 100*time.Millisecond)
}

// unheardAfter is how long an instance that reaches no broker keeps its work: others may reach them. One that is alone waits.
func unheardAfter(s *Settings) time.Duration {
	if s.Cluster == nil {
		return 0
	}
	return time.Minute
}

func (s *share) buildConsumer(ctx context.Context) (err error) {
	set := s.job.settings
	linger, _ := lingers(set)
	asking, cancel := context.WithTimeoutCause(ctx, set.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	s.consumer, err = consumer.New(asking, s.job.cluster, consumer.Options{
		Sources: settings.Sources(set), Positions: s.deploy.Positions, Subtasks: s.plan.Subtasks, Wake: s.wake, Owner: s.owner,
		Prefetch: set.Buffers.Prefetch, FetchBytes: set.Buffers.FetchBytes, MaxWait: set.Buffers.FetchWait, Linger: linger, Discovery: set.Discovery,
		UnheardAfter: unheardAfter(set), MissingAfter: set.Timeouts.Missing, Logger: set.Logger,
	})
	return err
}

// owner is the subtask of a partition if it is one of this instance; a partition that the plan did not know, added since, goes
// by its number.
func (s *share) owner(source, partition int32) int {
	subtask := int(partition) % s.plan.Subtasks
	if owners := s.plan.Sources[source].Owner; int(partition) < len(owners) {
		subtask = int(owners[partition])
	}
	if s.wakers[subtask] == nil {
		return consumer.Elsewhere
	}
	return subtask
}

// addSubtasks builds and restores the subtasks, as many at once as there are processors.
func (s *share) addSubtasks(ctx context.Context) error {
	if err := s.states.gather(); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(runtime.GOMAXPROCS(0))
	for _, i := range s.local {
		g.Go(func() error {
			if err := s.addSubtask(ctx, i); err != nil {
				return fmt.Errorf("subtask %d: %w", i, err)
			}
			return nil
		})
	}
	return g.Wait()
}

func (s *share) addSubtask(ctx context.Context, i int) (err error) {
	s.subtasks[i], err = task.New(task.Options{
		Index: i, Plan: s.plan, Attempt: s.deploy.Attempt, Waker: s.wakers[i], Source: s.consumer.Lane(i), Sink: s.writer.Lane(i),
		State: func(step int) (task.State, error) { return s.states.store(ctx, i, step) }, Mesh: s.mesh,
		Positions: s.consumer.Positions(i), InFlight: s.job.settings.Checkpoint.InFlight,
		Report: s.acknowledge, ReportIdle: s.deploy.ReportIdle, Logger: s.job.settings.Logger,
		Alignment: s.deploy.Alignment, Restored: s.restored[i], Paused: len(s.deploy.InFlight) > 0, Synchronous: s.job.settings.State.Synchronous,
		Keep: func(ctx context.Context, n record.CheckpointID, overtaken []task.Overtaken) (record.InFlight, error) {
			return s.keepInFlight(ctx, i, n, overtaken)
		},
	})
	return err
}

// acknowledge passes a subtask's report on, an acknowledgement with what it wrote.
func (s *share) acknowledge(ctx context.Context, r task.Report) error {
	if !r.Acknowledges() {
		return s.report(ctx, control.Report{Report: r})
	}
	m := s.job.metrics
	m.Phase(admin.PhaseAlign, r.Align)
	m.Phase(admin.PhaseFreeze, r.Freeze)
	m.Phase(admin.PhasePersist, r.Persist)
	m.Phase(admin.PhaseWrite, r.Write)
	full := control.Report{Report: r}
	if s.job.settings.ExactlyOnce() {
		full.Identity = s.identities.get(r.Checkpoint)
		full.Written = s.writer.LastOffsets(r.Subtask, full.Identity)
	}
	return s.report(ctx, full)
}

// begin lets the subtasks work, and write to the transaction given.
func (s *share) begin(first record.Identity) {
	s.identities.set(s.deploy.Checkpoint+1, first)
	for _, i := range s.local {
		s.subtasks[i].Begin(first)
	}
}

// resume lets the subtasks read that have waited for all to replay.
func (s *share) resume() {
	for _, i := range s.local {
		s.subtasks[i].Resume()
	}
}

// trigger injects a barrier.
func (s *share) trigger(b record.Barrier) {
	s.identities.set(b.Checkpoint+1, b.Next)
	s.consumer.ExpectBarrier(time.Now().Add(s.job.settings.Checkpoint.Interval)) // wrong after one out of turn, which costs a linger
	for _, i := range s.local {
		s.subtasks[i].Trigger(b)
		failpoint.Pass(failpoint.BarriersOut)
	}
}

// committed lets go of what is kept for checkpoints before n.
func (s *share) committed(n record.CheckpointID) {
	s.job.lease.NoteCommit()
	s.identities.forget(n)
	s.states.committed(n)
	s.job.noteCommit(s.job.catalog.Ref(n, s.deploy.Run))
}

// run works until ctx ends or something fails.
func (s *share) run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.consumer.Run(ctx) })
	g.Go(func() error { return s.writer.Run(ctx) })
	g.Go(func() error {
		s.outputConfigs().watch(ctx, s.job.settings.Discovery)
		return nil
	})
	for _, i := range s.local {
		g.Go(func() error { return s.subtasks[i].Run(ctx) })
	}
	for i, m := range s.deploy.Members {
		if conn := s.conns[m.ID]; conn != nil {
			g.Go(func() error {
				err := s.mesh.Link(i, conn).Run(ctx)
				if errors.Is(err, exchange.ErrProtocol) {
					conn.Refuse(peer.ReasonFrame, err)
				}
				return s.unlinked(ctx, m.ID, err)
			})
		}
	}
	return g.Wait()
}

// unlinked says what the end of a connection to another member means. It is most often a consequence: the other one has failed, and
// says so to the coordinator, or is lost, which the coordinator notices. The attempt is to end for that reason, so it gets some time.
func (s *share) unlinked(ctx context.Context, member string, err error) error {
	wait := time.NewTimer(s.job.settings.Cluster.MemberTimeout)
	defer wait.Stop()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-wait.C:
		return &LinkError{Instance: member, Cause: err}
	}
}

// close frees what the share holds, after run.
func (s *share) close() {
	if s == nil {
		return
	}
	for _, c := range s.conns {
		_ = c.Close() // most often it is closed already
	}
	if s.states != nil {
		s.states.close()
	}
	<-s.job.slot
}

// identities are transactions by the checkpoint that their results belong to.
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

// forget drops those of checkpoints up to n.
func (i *identities) forget(n record.CheckpointID) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for c := range i.of {
		if c <= n {
			delete(i.of, c)
		}
	}
}

// checkFiles compares what the share may come to need with the limit of the process.
func (s *share) checkFiles() {
	o := process.OpenFiles{Brokers: len(s.job.cluster.Brokers()), Members: len(s.deploy.Members) - 1}
	if s.job.settings.State.Backend == statestore.Pebble {
		for _, st := range s.plan.Steps {
			if st.Keyed {
				o.Stores += len(s.local)
			}
		}
	}
	if limit, known := process.FileLimit(); known {
		s.job.filesNeeded = o.Warn(s.job.settings.Logger, limit, s.job.filesNeeded)
	}
}
