package task

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Subtask is one parallel instance of a job's plan. It runs in one goroutine.
type Subtask struct {
	opts   Options
	chains []*chain
	edges  []edge
	steps  []step
	keyed  keyedSteps
	// scans lets the steps that read the same source scan each JSON value only once.
	scans     topology.SharedScans
	positions map[record.SourcePartition]record.Position
	// sinks counts the chains that write to outputs. sunk counts those that have passed the current
	// barrier.
	sinks, sunk int
	// held has the outputs of all chains that hold records until a barrier.
	held heldOutputs
	// keyless and visible are reused buffers: toSink copies records into keyless to remove their
	// keys, and the method write copies them into visible to change their timestamps.
	keyless, visible []record.Record
	// received is the buffer of deliverReceived.
	received record.Batch
	clones   clones
	// leaving are the channels to other instances.
	leaving []leaving
	// owed is true if an unaligned barrier has passed a chain, and an input of that chain may have
	// yet to deliver it (see collect).
	owed bool
	// open lists the checkpoints that are triggered and not yet handed to the snapshot goroutine,
	// oldest first. That goroutine is reporter.run, which stores the frozen state and reports.
	open []*checkpoint
	// started is true once Begin has taken effect, and final once the final barrier was triggered.
	started  bool
	final    bool
	reporter *reporter
	// ended is closed when the attempt is over.
	ended <-chan struct{}
	// seen is the checkpoint of the last barrier. urged is true if the subtask has requested an early
	// checkpoint since then.
	seen     record.CheckpointID
	urged    bool
	activity activity
	pause    pause
	commands commands
	stats    Stats
	probe    Probe
	// time is nil in a plan without watermarks, and lookups if no stream waits for a table. The
	// methods that the loop calls without a check accept a nil receiver, as do those of gate and
	// correction.
	time    *watermarks
	lookups *lookups
	// paused counts the steps that wait for a retry, or whose function has yielded to a barrier.
	paused   int
	yielding yielding
	// gate is nil in a plan without gated steps.
	gate    *gate
	intake  *intake
	pace    pace
	rereads rereads
	// correction is nil outside a repair.
	correction *correction
}

// commands are what other goroutines have asked of a subtask since its last turn.
type commands struct {
	sync.Mutex
	// begin is the argument of Begin, until the subtask has applied it.
	begin    *record.Identity
	triggers []record.Barrier
	// overdue is the newest barrier whose alignment timeout has ended, so that it becomes
	// unaligned.
	overdue record.CheckpointID
	// sealed is the time at which Subtask.Seal stopped the operators' wall clock, or nil. The mutex
	// does not guard it.
	sealed atomic.Pointer[time.Time]
}

// expire ends the alignment timeout of the barriers up to n.
func (c *commands) expire(n record.CheckpointID) {
	c.Lock()
	defer c.Unlock()
	c.overdue = max(c.overdue, n)
}

// flushTurns is the number of turns after which even a busy subtask does its idle work: flushing
// the sink and warming the state cache.
const flushTurns = 64

// Begin lets the subtask start working, writing to the transaction given. Any goroutine may call it, once.
func (s *Subtask) Begin(first record.Identity) {
	s.commands.Lock()
	s.commands.begin = &first
	s.commands.Unlock()
	s.opts.Waker.Wake()
}

// Resume lets the subtask read its sources again. Reading pauses at the start if Options.Paused is
// set, and after a trigger with record.Barrier.Settle. Any goroutine may call it.
func (s *Subtask) Resume() {
	s.pause.lasts.Store(false)
	s.opts.Waker.Wake()
}

// Trigger injects a barrier at the sources. Any goroutine may call it, in the order of the checkpoints.
func (s *Subtask) Trigger(b record.Barrier) {
	if b.Settle {
		s.pause.lasts.Store(true)
	}
	// Both happen under the lock, so that the loop finds the trigger of a barrier to which a
	// function has yielded, and no barrier passes before it is awaited.
	s.commands.Lock()
	s.commands.triggers = append(s.commands.triggers, b)
	s.yielding.await(b.Checkpoint, patienceOf(b, &s.opts), s.opts.Now())
	s.commands.Unlock()
	s.opts.Waker.Wake()
}

// Written tells the subtask that all writes of checkpoint n are acknowledged. Any goroutine may
// call it, and calls may arrive out of order.
func (s *Subtask) Written(n record.CheckpointID) { s.reporter.noteWritten(n) }

// Run processes until the final barrier has passed and its checkpoint is reported, ctx ends, or an error ends the
// attempt.
func (s *Subtask) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer closeAsync(s.chains)
	s.ended = ctx.Done()
	context.AfterFunc(ctx, func() { s.yielding.await(endOfAttempt, 0, s.opts.Now()) })
	saved := make(chan error, 1)
	go func() {
		err := s.reporter.run(ctx)
		if err != nil {
			cancel()
		}
		saved <- err
	}()
	err := s.loop(ctx)
	// Note whether ctx had ended before the cancel below. That cancel can make the snapshot
	// goroutine fail too, and its error must not replace the loop's.
	over := ctx.Err() != nil
	for _, cp := range s.open {
		cp.stopPatience()
	}
	close(s.reporter.handoff)
	if err != nil {
		cancel()
	}
	// If the snapshot goroutine fails first, it cancels ctx, and the loop only sees that. The
	// goroutine's error is then the cause.
	if saveErr := <-saved; saveErr != nil && (err == nil || over) {
		err = saveErr
	}
	if err != nil {
		return fmt.Errorf("subtask %d: %w", s.opts.Index, err)
	}
	return nil
}

// loop takes turns until the final checkpoint is handed to the snapshot goroutine. After an idle
// turn, and every flushTurns turns, it flushes the sink and warms the state cache. It sleeps when
// neither the turn nor the warm-up had work.
func (s *Subtask) loop(ctx context.Context) error {
	for turn := 1; !s.final || len(s.open) > 0; turn++ {
		if err := ctx.Err(); err != nil {
			return context.Cause(ctx)
		}
		worked, err := s.turn()
		if err != nil {
			return err
		}
		// After an idle turn, all open batches are sent. Otherwise only the overdue ones are.
		flushEdges(s.edges, !worked, s.opts.Now)
		busy := worked && turn%flushTurns != 0
		// The probe shows other goroutines what keeps each chain from taking records. A busy subtask
		// updates it only while it shows such an obstacle, so that one which has ended is cleared.
		if !busy || s.probe.obstructed {
			s.probe.noteObstacles(s)
		}
		if busy {
			continue
		}
		s.opts.Sink.Flush()
		refilled, err := s.keyed.warmUp()
		if err != nil {
			return err
		}
		if worked || refilled {
			continue
		}
		s.probe.enter(Sleeping)
		s.time.sleep(s.opts.Waker, ctx.Done(), s.opts.Now)
	}
	return nil
}

// turn makes one pass over the commands and the chains, last chain first, and reports whether it
// did any work.
func (s *Subtask) turn() (worked bool, err error) {
	if err := s.keyed.maintain(); err != nil {
		return false, err
	}
	worked, err = s.obey()
	if err != nil || !s.started {
		// Other subtasks may have sent records already, but there is no transaction for their
		// results yet.
		return worked, err
	}
	if err := checkYield(s); err != nil {
		return false, err
	}
	if s.time != nil {
		s.time.alarm = time.Time{}
		s.time.now = s.opts.Now()
	}
	s.urge()
	// After a restore of in-flight records, the sources wait until every subtask has reported that
	// it has processed its own.
	s.pause.tell(s.chains)
	// Results that wait in a replay queue must reach their output before newer ones. While there
	// are any, only their chains and those that are passing a barrier run.
	first := slices.ContainsFunc(s.chains, (*chain).resultsAhead)
	for i := len(s.chains) - 1; i > 0; i-- {
		if c := s.chains[i]; first && c.phase != passingBarrier && !c.resultsAhead() {
			continue
		}
		if !first {
			polled, err := poll(s, s.chains[i])
			if err != nil {
				return false, err
			}
			worked = worked || polled
		}
		did, err := s.drain(s.chains[i])
		if err != nil {
			return false, err
		}
		worked = worked || did
	}
	if first {
		return worked, nil
	}
	fed, err := s.feed()
	return worked || fed, err
}

// feed does one piece of the work that begins in chain 0 or at a paused step. Input that must be
// reread comes first, then the retries of paused steps. Otherwise it reads a batch, lets a repair
// make corrections, and advances the watermarks of chain 0.
func (s *Subtask) feed() (worked bool, err error) {
	if len(s.rereads.left) > 0 {
		return s.rereads.next(s)
	}
	if retried, err := s.retry(); retried || err != nil {
		return true, err
	}
	did, err := s.read()
	if err != nil {
		return false, err
	}
	corrected, err := s.correction.advance()
	if err != nil {
		return false, err
	}
	advanced, err := s.time.advance(s, s.chains[0])
	return did || corrected || advanced, err
}

// obey applies the coordinator's pending commands, and reports whether there were any. Each
// triggered barrier passes chain 0, and then starts its alignment timeout or becomes unaligned at
// once. Triggers stay pending while records are left to reread, because no checkpoint stores those
// (reread.go).
func (s *Subtask) obey() (bool, error) {
	s.commands.Lock()
	begin, triggers, overdue := s.commands.begin, s.commands.triggers, s.commands.overdue
	s.commands.begin = nil
	if len(s.rereads.left) > 0 {
		triggers = nil
	} else {
		s.commands.triggers = nil
	}
	s.commands.Unlock()
	if begin != nil {
		s.opts.Sink.Begin(*begin)
		s.started = true
	}
	for _, b := range triggers {
		if b.Attempt != s.opts.Attempt {
			return false, fmt.Errorf("barrier of attempt %d in attempt %d", b.Attempt, s.opts.Attempt)
		}
		s.final = s.final || b.Final
		s.seen, s.urged = b.Checkpoint, false
		for _, c := range s.chains {
			c.triggered = b.Checkpoint
			if b.Final {
				c.announceStop(s.checkpointOf(b))
			}
		}
		s.checkpointOf(b).idle = s.opts.ReportIdle && s.activity.barrier()
		// The restored watermarks must precede the first barrier, or it would find no work due.
		s.time.start(s)
		if err := s.pass(s.chains[0], b); err != nil {
			return false, err
		}
		// An unaligned barrier is unsettled, so one that should settle gets a timeout first.
		if s.opts.Alignment.Unaligned && !b.Settle {
			overdue = b.Checkpoint
		} else {
			s.await(b)
		}
	}
	if !s.opts.Alignment.never() && len(s.open) > 0 {
		if err := s.hurry(overdue); err != nil {
			return false, err
		}
	}
	return begin != nil || len(triggers) > 0, nil
}

// read takes one batch from the source and runs it as far as it goes. It reads nothing before
// Begin, after the final barrier or during a pause. It also reads nothing while more input would
// only pile up: a step waits for a retry, a state is at its dirty limit, a chain cannot take
// records, results are due, or a service is behind.
func (s *Subtask) read() (bool, error) {
	if !s.started || s.final || s.paused > 0 || s.pause.lasts.Load() || s.keyed.full() || !s.chains[0].ready() ||
		s.wouldQueue() || s.time.behind() || !s.intake.admit(s.pace.limit()) {
		return false, nil
	}
	s.probe.enter(Reading)
	s.lookups.wait(s)
	b := s.opts.Source.Poll()
	if b == nil {
		return false, nil
	}
	record.DropInternalHeaders(b.Records) // a sink trusts them, so a producer must not supply one
	clock, bytes, records := s.stats.clock, b.Bytes, len(b.Records)
	if clock != nil {
		if err := clock.Read(b); err != nil {
			return false, err
		}
	}
	s.advance(b)
	s.lookups.noteRead(s, b)
	if len(b.Records) > 0 {
		s.activity.read(s.seen)
	}
	s.stats.RecordsIn.Add(int64(len(b.Records)))
	s.pace.begin(records)
	sampleFetched(&s.opts, b)
	s.scans.Begin(b)
	err := s.deliver(0, s.opts.Plan.Sources[b.At.Source].Out, b)
	s.scans.End()
	s.opts.Source.Release(b)
	s.pace.end(records)
	s.intake.processed(records)
	if clock != nil {
		clock.Done(bytes)
	}
	return true, err
}

// urge requests an early checkpoint if a state has reached its soft limit, which lies below the
// dirty limit, or if held tombstones take much memory. Without the request, the state could reach
// the dirty limit, and the subtask would pause until the next regular checkpoint. It sends at most
// one request between two barriers. It sends none while a barrier is still passing the chains,
// because that barrier may be enough.
func (s *Subtask) urge() {
	passing := slices.ContainsFunc(s.open, func(cp *checkpoint) bool { return cp.left > 0 })
	if s.urged || passing || !s.keyed.filling() && !s.held.filling() {
		return
	}
	s.urged = true
	replace(s.reporter.urges, s.seen) // an older request is obsolete: the barrier that it asked for has come
}

// advance updates the read position of the partition of b.
func (s *Subtask) advance(b *record.Batch) {
	p, ok := s.positions[b.At]
	if !ok {
		p = s.opts.Source.Position(b.At)
	}
	p.Offset, p.LeaderEpoch = b.Next, b.LeaderEpoch
	s.positions[b.At] = p
}
