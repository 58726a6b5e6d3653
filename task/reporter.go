package task

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/record"
)

// reporter is the snapshot goroutine of a subtask. It does everything that may block: it persists
// checkpoints, waits for the sink's acknowledgements and reports to the coordinator.
type reporter struct {
	opts *Options
	// handoff carries the checkpoints whose barrier has passed all chains, in order.
	handoff chan *checkpoint
	// urges carries requests for an early checkpoint, and awoke the end of an idle period. Each
	// names the last barrier that the subtask has seen.
	urges, awoke chan record.CheckpointID
	// replayed tells that the subtask has processed its restored in-flight records.
	replayed chan struct{}
	// written is the newest checkpoint whose writes are acknowledged. writtenMore signals a change.
	written     atomic.Int64
	writtenMore chan struct{}
	// blocks counts the blocks of held rows that have been stored.
	blocks int
}

func newReporter(o *Options) *reporter {
	return &reporter{
		opts: o, handoff: make(chan *checkpoint, o.InFlight),
		urges: make(chan record.CheckpointID, 1), awoke: make(chan record.CheckpointID, 1),
		replayed: make(chan struct{}, 1), writtenMore: make(chan struct{}, 1),
	}
}

// noteWritten raises written to n. Any goroutine may call it.
func (r *reporter) noteWritten(n record.CheckpointID) {
	for before := r.written.Load(); before < int64(n) && !r.written.CompareAndSwap(before, int64(n)); {
		before = r.written.Load()
	}
	select {
	case r.writtenMore <- struct{}{}:
	default:
	}
}

// run persists and reports checkpoints in order, and forwards the signals from urges, awoke and
// replayed to the coordinator.
func (r *reporter) run(ctx context.Context) error {
	for {
		if more, err := r.next(ctx); !more || err != nil {
			return err
		}
	}
}

// next waits for one checkpoint or signal and handles it. It returns false once handoff is closed.
func (r *reporter) next(ctx context.Context) (more bool, err error) {
	notice := Report{Attempt: r.opts.Attempt, Subtask: r.opts.Index}
	select {
	case cp, more := <-r.handoff:
		if !more {
			return false, nil
		}
		return true, r.save(ctx, cp)
	case notice.Checkpoint = <-r.urges:
		notice.Urgent = true
	case notice.Checkpoint = <-r.awoke:
		notice.Awoke = true
	case <-r.replayed:
		notice.Replayed = true
	}
	return true, r.opts.Report(ctx, notice)
}

// save makes a checkpoint durable and reports it. That includes the in-flight records that an
// unaligned barrier has overtaken (cp.overtaken), which also count as work that is left.
//
// The report lets the coordinator commit the checkpoint. So it is sent only once Kafka has also
// acknowledged all records that the sink got before the barrier.
func (r *reporter) save(ctx context.Context, cp *checkpoint) error {
	report := Report{
		Attempt: r.opts.Attempt, Checkpoint: cp.id, Subtask: r.opts.Index, Positions: cp.positions,
		Align: cp.aligned, Freeze: cp.froze, ServiceDown: cp.serviceDown, Unsorted: cp.unsorted,
		Idleness: cp.idleness, AsksToSettle: cp.asksToSettle, Unsettled: cp.unsettledTopics,
		Moving: len(cp.overtaken) > cp.held, NeedsInput: cp.needsInput,
		Overtook: cp.overtaking, Idle: cp.idle, Settled: cp.settled && !cp.hasInFlight(), Results: cp.results,
	}
	report.Behind, report.Delays = delaysOf(cp, r.opts.Plan)
	begin := time.Now()
	states, err := r.persist(ctx, cp)
	if err != nil {
		return err
	}
	report.States = states

	if report.InFlight, err = r.keepInFlight(ctx, cp); err != nil {
		return fmt.Errorf("checkpoint %d, what was in flight: %w", cp.id, err)
	}
	failpoint.Pass(failpoint.StateStored)
	if cp.durable != nil { // with Options.Synchronous, the subtask's loop has been waiting for this
		close(cp.durable)
	}
	report.Persist, begin = time.Since(begin), time.Now()
	r.opts.Waker.Wake() // the state may be below its dirty limit again
	if err := r.awaitWritten(ctx, cp.id); err != nil {
		return err
	}
	failpoint.Pass(failpoint.WritesAcknowledged)
	report.Write = time.Since(begin)
	return r.opts.Report(ctx, report)
}

// keepInFlight stores the in-flight records of cp, and returns their files, oldest first.
func (r *reporter) keepInFlight(ctx context.Context, cp *checkpoint) (files []record.InFlight, _ error) {
	for _, b := range cp.blocks {
		if err := errors.Join(r.keepBlock(ctx, cp.id, b), b.records.Release()); err != nil {
			return nil, err
		}
		files = append(files, *b.stored)
	}
	if len(cp.overtaken) == 0 {
		return files, nil
	}

	file, err := r.opts.Keep(ctx, cp.id, r.opts.Index, cp.overtaken)
	return append(files, file), err
}

// keepBlock stores b, unless an earlier checkpoint has done so.
func (r *reporter) keepBlock(ctx context.Context, n record.CheckpointID, b heldBlock) error {
	if b.stored != nil {
		return nil
	}
	records, err := b.read()
	if err != nil {
		return err
	}

	r.blocks++
	number := r.opts.Index + r.blocks*r.opts.Plan.Subtasks
	file, err := r.opts.Keep(ctx, n, number, []Overtaken{heldAt(r.opts.Index, b.target, records)})
	b.stored = &file
	return err
}

// smallAtOnce bounds the small snapshots that one subtask persists at the same time.
const smallAtOnce = 16

// persist stores the snapshots of a checkpoint, and returns their handles in the same order. Small
// snapshots are written concurrently, so that the latency of the store does not add up over the
// operators. The others are written one at a time, which bounds their memory.
func (r *reporter) persist(ctx context.Context, cp *checkpoint) ([]record.StateHandle, error) {
	if len(cp.snapshots) == 0 {
		return nil, nil
	}

	handles := make([]record.StateHandle, len(cp.snapshots))
	persistOne := func(ctx context.Context, i int) error {
		f := cp.snapshots[i]
		h, err := f.snapshot.Persist(ctx)
		if err != nil {
			return fmt.Errorf("checkpoint %d of operator %s: %w", cp.id, f.operator, err)
		}
		h.Subtask, h.Operator, h.Backfilling = r.opts.Index, f.operator, f.backfilling
		handles[i] = h
		return nil
	}

	var large []int
	small, smallCtx := errgroup.WithContext(ctx)
	small.SetLimit(smallAtOnce)
	for i, f := range cp.snapshots {
		if sized, ok := f.snapshot.(SizedSnapshot); ok && sized.Small() {
			small.Go(func() error { return persistOne(smallCtx, i) })
		} else {
			large = append(large, i)
		}
	}
	if err := small.Wait(); err != nil {
		return nil, err
	}

	for _, i := range large {
		if err := persistOne(ctx, i); err != nil {
			return nil, err
		}
	}
	return handles, nil
}

func (r *reporter) awaitWritten(ctx context.Context, n record.CheckpointID) error {
	for record.CheckpointID(r.written.Load()) < n {
		select {
		case <-r.writtenMore:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}
