package offline

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// attempt is a job between two restarts. It is its own coordinator, with one checkpoint at a time.
type attempt struct {
	// stopping makes the next barrier final.
	stopping bool
	job      *Job
	plan     *topology.Plan
	// texts gives the plan the stored form that each checkpoint holds.
	texts    topology.PlanTexts
	subtasks []*task.Subtask
	sinks    []*sink
	// open is the checkpoint in progress, or nil. next is the ID of the next one.
	open *checkpoint
	next record.CheckpointID
	// kept has the in-flight records of the last checkpoint and of the open one, by the number of the file.
	kept map[int][]InFlight
	// expired is the value of next at the last call of expire.
	expired record.CheckpointID
	// replaying counts the subtasks that have restored in-flight records left.
	replaying int
	// Some rows and errors may be written only at a checkpoint for which the sources pause, so that
	// the work in progress can finish. settling is true if a subtask asked for such a checkpoint
	// when it acknowledged the previous one (task.Report.AsksToSettle). paused is true once a
	// barrier has paused the sources for that purpose.
	settling, paused bool
	// full and stalls simulate backpressure from the state during the current turn. With full, the
	// subtask stops reading its sources. With stalls, its operators take no records at all. See
	// Full and Stalls in task.State.
	full, stalls bool
	// waker is shared by all subtasks.
	waker task.Waker
}

// newAttempt plans the pipeline, restores the last checkpoint of j into that plan, and creates the
// subtasks. counts has the number of partitions of each topic. With a random schedule, the capacity
// of the channels is random too.
func newAttempt(j *Job, counts topology.Partitions) (*attempt, error) {
	o := &j.opts
	graph := topology.GraphFor(o.Graph, j.last.storedPlan())
	if o.EveryUpdate {
		graph = topology.WithEveryUpdate(graph)
	}
	if o.NetsCopies {
		graph = topology.WithNettedCopies(graph)
	}
	plan, err := topology.NewPlanWithGroups(graph, counts, o.Subtasks, o.Groups)
	if err != nil {
		return nil, err
	}
	plan.Unmerged = o.Unmerged
	j.streams.markTables(plan)
	if plan.Files, err = o.Graph.ReadFiles(); err != nil {
		return nil, err
	}
	from, err := j.last.restore(plan, j.now, &j.opts)
	if err != nil {
		return nil, err
	}
	plan.ChooseFeatures(from.transitions, o.mayStart)
	if err := from.forward(j.last, plan, j.now, o.Partitions); err != nil {
		return nil, err
	}
	a := &attempt{job: j, plan: plan, next: 1, kept: map[int][]InFlight{}, waker: task.NewWaker()}
	// limit is the capacity of a channel in bytes. With a random schedule it exceeds an empty batch
	// by 1, 16, 256, 4096 or 65536 bytes, so that backpressure is common.
	limit := 1 << 20
	if o.Random != nil {
		emptyBatch := new(exchange.Mesh).Take()
		limit = emptyBatch.Bytes + 1<<(4*o.Random.IntN(5))
	}
	mesh := exchange.NewMesh(exchange.MeshOptions{
		Edges: len(plan.Edges), Subtasks: plan.Subtasks, Limit: limit, Wake: func(int) {},
		Forward: func(edge int) bool { return plan.Edges[edge].Route == nil },
	})
	replay := task.NewReplay(plan, func(int) bool { return true })
	if err := from.replay(replay); err != nil {
		return nil, err
	}
	if len(from.inFlight) > 0 {
		a.replaying = plan.Subtasks
	}
	for i := range plan.Subtasks {
		if err := a.addSubtask(i, from, mesh, replay.Restored(i)); err != nil {
			return nil, err
		}
	}
	return a, nil
}

// addSubtask creates subtask i with its source, sink and state, which continue from the given
// checkpoint. restored has its in-flight records. If any subtask has such records, the sources
// start paused, and attempt.report resumes them once all have been replayed.
func (a *attempt) addSubtask(i int, from *checkpoint, mesh *exchange.Mesh, restored []task.Restored) (err error) {
	in, positions := a.job.connect(newSource(a.job, a.plan, i, from.positions))
	out := &sink{plan: a.plan, streams: a.job.streams, open: map[string][]record.Record{}}
	out.subtask, err = task.New(task.Options{
		Index: i, Plan: a.plan, Attempt: 1, Waker: a.waker, Source: in, Sink: out, Mesh: mesh, InFlight: 1,
		NoRetries: !a.job.opts.Retries, SettleTimeout: cmp.Or(a.job.opts.SettleTimeout, time.Hour),
		Positions: positions, JobPositions: from.positions, Restored: restored, Paused: a.replaying > 0,
		Alignment: a.job.opts.alignment(), ReadAhead: a.job.opts.ReadAhead, Bounded: a.job.bounded, Now: a.job.Now,
		Stopwatch: a.job.stopwatch, StartingWatermarks: from.starting, Feed: a.job.feed(),
		State:  func(step int) (task.State, error) { return newState(a, a.plan.Steps[step].Name, i, from), nil },
		Report: a.report, Tracer: a.job.opts.Tracer, Keep: a.keep,
	})
	if err == nil {
		out.subtask.Begin(record.Identity{})
		a.subtasks, a.sinks = append(a.subtasks, out.subtask), append(a.sinks, out)
	}
	return err
}

// keep implements task.Options.Keep. report adds the records to each checkpoint that refers to them.
func (a *attempt) keep(
	_ context.Context, _ record.CheckpointID, file int, overtaken []task.Overtaken,
) (_ record.InFlight, err error) {
	a.kept[file], err = encodeInFlight(a.plan, file, overtaken)
	return record.InFlight{Subtask: file}, err
}

// turn lets a subtask do a turn. With a random schedule, its sink or its state is sometimes full
// during that turn.
func (a *attempt) turn(ctx context.Context, i int) (worked bool, err error) {
	random := a.job.opts.Random
	a.sinks[i].full = random != nil && random.IntN(3) == 0
	a.full = random != nil && !a.stopping && random.IntN(8) == 0
	a.stalls = a.full && random.IntN(2) == 0
	if a.job.opts.Expires && random.IntN(8) == 0 {
		task.Drive(a.subtasks[i]).Expire()
	}
	worked, err = task.Drive(a.subtasks[i]).Turn(ctx)
	if err != nil && a.job.finite {
		err = fmt.Errorf("subtask %d: %w", i, err) // as in the error of weir run
	}
	// A turn under simulated backpressure counts as work. Otherwise the job would seem to rest
	// although it has work left.
	return worked || a.sinks[i].full || a.full, err
}

// expire makes the alignment timeout of the open checkpoint run out in all subtasks. A subtask
// whose barrier has become unaligned waits until the others have timed out too. expire reports
// false if no checkpoint is open, or if it has been called for this one before.
func (a *attempt) expire() bool {
	if a.open == nil || a.expired == a.next {
		return false
	}
	a.expired = a.next
	for _, s := range a.subtasks {
		task.Drive(s).Expire()
	}
	return true
}

// waiting reports whether a subtask needs a reply from a service.
func (a *attempt) waiting() bool {
	return slices.ContainsFunc(a.subtasks, func(s *task.Subtask) bool { return task.Drive(s).Waiting() })
}

// awaitReply waits until a service may have replied.
func (a *attempt) awaitReply(ctx context.Context) {
	select {
	case <-a.waker:
	case <-ctx.Done():
	}
}

// close ends the attempt's pending calls to services. a may be nil.
func (a *attempt) close() {
	if a == nil {
		return
	}
	for _, s := range a.subtasks {
		task.Drive(s).Close()
	}
}

// trigger starts a checkpoint unless one is open. If a subtask has asked to settle, the barrier
// also pauses the sources.
func (a *attempt) trigger() {
	if a.open != nil {
		return
	}
	a.open = newCheckpoint(a.plan, a.job.now)
	for _, s := range a.subtasks {
		s.Trigger(record.Barrier{Checkpoint: a.next, Attempt: 1, Final: a.stopping, Settle: a.settling})
	}
	a.paused = a.settling
	a.next++
}

func (a *attempt) resume() {
	a.paused = false
	for _, s := range a.subtasks {
		s.Resume()
	}
}

// report takes the report of a subtask, as the coordinator of a real job does. Once all subtasks
// have acknowledged the open checkpoint, report commits it: the results before its barrier become
// visible, and the next restart restores it.
func (a *attempt) report(_ context.Context, r task.Report) error {
	if r.Replayed {
		a.replaying--
		if a.replaying == 0 {
			a.resume()
		}
	}
	if !r.Acknowledges() {
		return nil
	}
	a.open.positions = append(a.open.positions, r.Positions...)
	a.open.handles = append(a.open.handles, r.States...)
	for _, file := range r.InFlight {
		a.open.inFlight = append(a.open.inFlight, a.kept[file.Subtask]...)
	}
	a.open.moving = a.open.moving || r.Moving
	a.open.behind = a.open.behind || r.Behind
	a.open.needsInput = a.open.needsInput || r.NeedsInput
	a.open.asksToSettle = (a.open.asksToSettle || r.AsksToSettle) && !a.open.needsInput
	a.open.reports++
	if a.open.reports < len(a.subtasks) {
		return nil
	}

	maps.DeleteFunc(a.kept, func(file int, _ []InFlight) bool { return !a.open.hasFile(file) })
	a.settling = a.open.asksToSettle
	if a.paused && !a.settling {
		a.resume()
	}
	for _, s := range a.sinks {
		for topic, records := range s.sealed {
			if err := a.job.passOn(topic, records); err != nil {
				return err
			}
			if earlier := a.job.committed[topic]; earlier != nil { // the first records need no copy
				records = append(earlier, records...)
			}
			a.job.committed[topic] = records
		}
		s.sealed = nil
	}
	a.open.blueprint, _ = a.texts.Next(a.plan, nil, a.open.handles)
	a.job.last, a.open = a.open, nil
	return nil
}

// sink implements task.Sink.
type sink struct {
	plan    *topology.Plan
	subtask *task.Subtask
	streams *Streams
	// full simulates backpressure from Kafka during the current turn.
	full bool
	// open holds the results since the last barrier, and sealed those before it.
	open, sealed map[string][]record.Record
}

func (*sink) Begin(record.Identity) {}
func (*sink) Flush()                {}
func (s *sink) Full() bool          { return s.full }

// Write copies the records into the open transaction, each to the partition that follows from its
// key group. A streaming job hands them to its caller at once instead.
func (s *sink) Write(output int, records []record.Record) error {
	o := &s.plan.Outputs[output]
	if s.streams != nil {
		s.streams.Write(o.Topic, records)
		return nil
	}
	for i := range records {
		r := clone(&records[i])
		r.Partition, r.Stamp = int32(topology.EnsureGroup(&r, s.plan.Groups))%o.Partitions, nil
		s.open[o.Topic] = append(s.open[o.Topic], r)
	}
	return nil
}

// Barrier seals the results so far, and tells the subtask at once that they are written.
func (s *sink) Barrier(n record.CheckpointID, _ record.Identity) {
	s.sealed, s.open = s.open, map[string][]record.Record{}
	s.subtask.Written(n)
}

func clone(r *record.Record) record.Record {
	own := *r
	own.Key, own.Value, own.Headers = slices.Clone(r.Key), slices.Clone(r.Value), nil
	for _, h := range r.Headers {
		own.Headers = append(own.Headers, record.Header{Key: slices.Clone(h.Key), Value: slices.Clone(h.Value)})
	}
	return own
}

// mayStart reports whether an operator without stored state may use a feature that changes what it
// stores, such as an optimization. FirstForms forbids that, to imitate state that was stored
// without such features.
func (o *Options) mayStart(topology.StateFeature) bool { return !o.FirstForms }
