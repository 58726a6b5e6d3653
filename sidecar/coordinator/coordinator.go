package coordinator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
)

// Coordinator drives the checkpoints of one attempt.
type Coordinator struct {
	opts Options
	core *barrier.Coordinator
	// events carries reports and the results of actions into the loop. work runs the actions.
	events chan barrier.Event
	stop   chan struct{}
	work   *errgroup.Group
	// interval ticks when the next checkpoint is due. soon is true while it is set to the shorter
	// firstInterval. The loop owns both.
	interval *time.Ticker
	soon     bool
	// open has the checkpoints between trigger and commit.
	open map[record.CheckpointID]*progress
	// opened has the transactions not yet ended, in the order of the checkpoints that they belong to.
	opened []opened
	// next is the checkpoint to which the next opened transaction will belong.
	next record.CheckpointID
	// triggered is the newest checkpoint whose barrier is out.
	triggered record.CheckpointID
	// replayed lists the subtasks that have processed their restored in-flight records.
	replayed []int
	// settling is true while triggers ask for a settled checkpoint; see prepare.
	settling bool
	// shown is closed when the latest offset commit to the consumer group has finished. shownAt is
	// when it began.
	shown   <-chan struct{}
	shownAt time.Time
	// status is the copy of the state that other goroutines read. last is the newest commit.
	status atomic.Pointer[Status]
	last   Committed
	idle   idleness
}

// opened is an open transaction. The broker's timeout for it began at the time at.
type opened struct {
	checkpoint record.CheckpointID
	identity   record.Identity
	at         time.Time
	// idle is the part of its age in which the job skipped checkpoints.
	idle time.Duration
}

// progress is what is known of a checkpoint between its trigger and its commit.
type progress struct {
	Complete
	manifest record.Blob
	// acked lists the subtasks that have acknowledged the barrier.
	acked []int
	// phase is the current phase, which began at the time since.
	phase     string
	triggered time.Time
	since     time.Time
	// final is true for the last checkpoint of the attempt.
	final bool
	// busy is true if a subtask has read records since the previous barrier. shown is true if the
	// checkpoint commits its offsets to the consumer group.
	busy, shown bool
	// asksToSettle is true if a subtask holds back results until a settled checkpoint. cannotSettle
	// is true if a subtask waits for a service that is unavailable, or for further input.
	asksToSettle, cannotSettle bool
}

// reported carries a subtask's report into the loop.
type reported struct {
	barrier.Acknowledged
	report task.Report
}

// prepared carries a manifest into the loop.
type prepared struct {
	barrier.Prepared
	manifest record.Blob
}

// urgent is a subtask's request for an early checkpoint. seen is the checkpoint of the last barrier
// that the subtask has seen.
//
// This type, replayed, awoke and pulsed embed a nil barrier.Event only to fit into the channel of
// events. Coordinator.note handles them, so they never reach the core.
type urgent struct {
	barrier.Event
	attempt record.Attempt
	seen    record.CheckpointID
}

// replayed is a subtask's notice that it has processed its restored in-flight records.
type replayed struct {
	barrier.Event
	attempt record.Attempt
	subtask int
}

// expiringShare is the fraction of the transaction timeout after which the attempt ends. The rest
// is left for a clean abort.
const expiringShare = 0.8

// firstInterval is the delay before an attempt's first trigger, if Interval is longer. The early
// checkpoint makes the results of the backlog visible promptly.
const firstInterval = 100 * time.Millisecond

// New returns the coordinator of one attempt.
func New(o Options) (*Coordinator, error) {
	core, err := barrier.NewCoordinator(o.Core)
	if err != nil {
		return nil, err
	}
	none := make(chan struct{})
	close(none)
	c := &Coordinator{
		opts: o, core: core, next: o.Core.Next,
		events: make(chan barrier.Event, o.Core.Subtasks+8), stop: make(chan struct{}, 1),
		open: map[record.CheckpointID]*progress{}, shown: none, idle: idleness{interval: idleInterval(&o)},
	}
	c.idle.pulse.retry = backoff.Delay{Min: minPulseRetry, Max: maxPulseRetry}
	c.publish()
	return c, nil
}

// Report handles a subtask's acknowledgement, its request for an early checkpoint, or a notice. Any
// goroutine may call it while Run runs.
func (c *Coordinator) Report(ctx context.Context, r task.Report) error {
	if r.Awoke {
		return c.post(ctx, awoke{attempt: r.Attempt, seen: r.Checkpoint})
	}
	if r.Urgent {
		return c.post(ctx, urgent{attempt: r.Attempt, seen: r.Checkpoint})
	}
	if r.Replayed {
		return c.post(ctx, replayed{attempt: r.Attempt, subtask: r.Subtask})
	}
	ack := barrier.Acknowledged{Attempt: r.Attempt, Checkpoint: r.Checkpoint, Subtask: r.Subtask}
	return c.post(ctx, reported{ack, r})
}

// Stop asks for a last checkpoint, after whose commit Run returns nil. It may be called by any goroutine, repeatedly.
func (c *Coordinator) Stop() {
	select {
	case c.stop <- struct{}{}:
	default:
	}
}

func (c *Coordinator) post(ctx context.Context, e barrier.Event) error {
	select {
	case c.events <- e:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Run drives the checkpoints until the attempt ends. It returns nil once the last checkpoint that
// Stop has asked for is committed. If ctx ends or the attempt fails, it returns the cause.
func (c *Coordinator) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c.work, ctx = errgroup.WithContext(ctx)
	err := c.loop(ctx)
	cancel(err)
	if workErr := c.work.Wait(); err == nil {
		err = workErr
	}
	return err
}

// loop feeds the core one event at a time until the attempt ends. A tick of the interval asks for a
// checkpoint, unless a transaction is about to time out or an idle job skips the checkpoint. The
// event is nil in the latter case, and the core ignores it.
func (c *Coordinator) loop(ctx context.Context) error {
	c.interval = time.NewTicker(c.opts.Interval)
	defer c.interval.Stop()
	var e barrier.Event = barrier.Begin{}
	for {
		done, err := c.step(ctx, e)
		if done || err != nil {
			return err
		}
		c.publish()
		select {
		case e = <-c.events:
		case <-c.interval.C:
			// The early first tick has come, so change to the regular interval. Resetting at every
			// tick would make the ticks drift, because Reset counts from the moment of its call.
			if c.soon {
				c.interval.Reset(c.opts.Interval)
				c.soon = false
			}
			e = c.expiring()
			if e == nil && !c.skips(ctx) {
				e = barrier.IntervalElapsed{}
			}
		case <-c.stop:
			e = barrier.Stop{}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// expiring returns a barrier.Expiring if the oldest open transaction has used up expiringShare of
// its timeout, and nil otherwise. A job without transactions has no timeout.
func (c *Coordinator) expiring() barrier.Event {
	limit := time.Duration(float64(c.opts.TransactionTimeout) * expiringShare)
	if len(c.opened) == 0 || limit == 0 || time.Since(c.opened[0].at) < limit {
		return nil
	}
	return barrier.Expiring{Checkpoint: c.opened[0].checkpoint}
}

// step feeds the core one event and carries out its actions.
func (c *Coordinator) step(ctx context.Context, e barrier.Event) (done bool, err error) {
	for _, a := range c.core.Step(c.note(e)) {
		switch a := a.(type) {
		case barrier.EndAttempt:
			return true, c.explain(a.Cause)
		case barrier.Finished:
			return true, nil
		default:
			c.act(ctx, a)
		}
	}
	return false, nil
}

// explain extends barrier.ErrExpiring with what the oldest checkpoint was waiting for.
func (c *Coordinator) explain(cause error) error {
	if !errors.Is(cause, barrier.ErrExpiring) {
		return cause
	}
	if len(c.open) == 0 {
		return fmt.Errorf("%w: no barrier was sent, because the next transaction is not open yet", cause)
	}
	p := c.open[slices.Min(slices.Collect(maps.Keys(c.open)))]
	since := time.Since(p.since).Round(100 * time.Millisecond)
	if p.phase != "barrier" {
		return fmt.Errorf("%w: its phase %s has lasted for %v", cause, p.phase, duration.Format(since))
	}
	var missing []int
	for i := range c.opts.Core.Subtasks {
		if !slices.Contains(p.acked, i) {
			missing = append(missing, i)
		}
	}
	return &WaitingError{Subtasks: missing, For: since, Cause: cause}
}

// WaitingError ends an attempt whose transaction has come near its timeout because subtasks did not
// acknowledge a barrier.
type WaitingError struct {
	Subtasks []int
	For      time.Duration
	Cause    error
}

// Error names the subtasks.
func (e *WaitingError) Error() string {
	return fmt.Sprintf("%v: subtasks %v have not acknowledged its barrier for %v",
		e.Cause, e.Subtasks, duration.Format(e.For))
}

// Unwrap returns the cause.
func (e *WaitingError) Unwrap() error { return e.Cause }

// note records the data of an event that the core does not need. It returns the event for the core,
// or nil.
func (c *Coordinator) note(e barrier.Event) barrier.Event {
	switch e := e.(type) {
	case reported:
		c.gather(e)
		return e.Acknowledged
	case urgent:
		if e.attempt != c.opts.Core.Attempt || e.seen < c.triggered {
			return nil // the request is from an old attempt, or a newer barrier is on its way already
		}
		return barrier.IntervalElapsed{}
	case awoke:
		if e.attempt == c.opts.Core.Attempt {
			c.idle.awoke = max(c.idle.awoke, e.seen)
		}
		return nil
	case pulsed:
		c.notePulse(e)
		return nil
	case replayed:
		c.resume(e)
		return nil
	case prepared:
		p := c.open[e.Checkpoint]
		p.manifest = e.manifest
		c.phase(p, "manifest", "prepared")
		return e.Prepared
	case barrier.TransactionOpened:
		c.opened = append(c.opened, opened{checkpoint: c.next, identity: e.Identity, at: time.Now()})
		c.next++
	}
	return e
}

// resume lets the sources read once all subtasks have replayed their in-flight records. It ignores
// stale and duplicate notices.
func (c *Coordinator) resume(e replayed) {
	if e.attempt != c.opts.Core.Attempt || slices.Contains(c.replayed, e.subtask) {
		return
	}
	c.replayed = append(c.replayed, e.subtask)
	if len(c.replayed) == c.opts.Core.Subtasks {
		c.opts.Subtasks.Resume()
	}
}

// gather adds a subtask's report to its checkpoint. A stale or duplicate report adds nothing, and
// the core ignores such a report as well.
func (c *Coordinator) gather(e reported) {
	p := c.open[e.Checkpoint]
	if p == nil || e.Attempt != c.opts.Core.Attempt || slices.Contains(p.acked, e.Subtask) {
		return
	}
	p.Positions = append(p.Positions, e.report.Positions...)
	p.States = append(p.States, e.report.States...)
	p.InFlight = append(p.InFlight, e.report.InFlight...)
	p.Unaligned = p.Unaligned || e.report.Overtook
	p.busy = p.busy || !e.report.Idle
	p.asksToSettle = p.asksToSettle || e.report.AsksToSettle
	p.cannotSettle = p.cannotSettle || e.report.ServiceDown || e.report.NeedsInput
	p.acked = append(p.acked, e.Subtask)
}

// phase reports to the observer how long the current phase of p has lasted, and begins the next one.
// The parameters ended and next are their names.
func (c *Coordinator) phase(p *progress, ended, next string) {
	c.opts.Observer.Phase(p.Checkpoint, ended, time.Since(p.since))
	p.phase, p.since = next, time.Now()
}
