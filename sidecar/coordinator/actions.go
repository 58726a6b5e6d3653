package coordinator

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/record"
)

// act carries out one action of the core.
func (c *Coordinator) act(ctx context.Context, a barrier.Action) {
	switch a := a.(type) {
	case barrier.Start:
		c.opts.Subtasks.Begin(a.Identity)
		c.interval.Reset(min(firstInterval, c.opts.Interval))
		c.soon = firstInterval < c.opts.Interval
	case barrier.Trigger:
		c.trigger(a.Barrier)
	case barrier.OpenTransaction:
		c.async(ctx, func() (barrier.Event, error) {
			id, err := c.opts.Transactions.Open(ctx, a.Slot)
			return barrier.TransactionOpened{Slot: a.Slot, Identity: id}, wrap(err, "open the next transaction")
		})
	case barrier.Prepare:
		c.prepare(ctx, a)
	case barrier.Commit:
		c.commit(ctx, a.Permit)
	case barrier.NotifyCommitted:
		c.committed(a.Checkpoint)
	case barrier.ReleaseSlot:
		c.async(ctx, func() (barrier.Event, error) {
			err := c.opts.Transactions.Release(ctx, a.Slot, a.Identity)
			return barrier.SlotReleased{Slot: a.Slot}, wrap(err, "check the markers of the last transaction")
		})
	case barrier.AbortSlot:
		c.async(ctx, func() (barrier.Event, error) {
			err := c.opts.Transactions.Abort(ctx, a.Slot, a.Identity)
			return barrier.SlotReleased{Slot: a.Slot}, wrap(err, "abort the open transaction")
		})
	}
}

func wrap(err error, doing string) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", doing, err)
}

// async runs f in a goroutine of its own and feeds the core with its event, or with its failure.
func (c *Coordinator) async(ctx context.Context, f func() (barrier.Event, error)) {
	c.work.Go(func() error {
		e, err := f()
		if err != nil {
			e = barrier.Failed{Cause: err}
		}
		_ = c.post(ctx, e) // post fails only after the attempt has ended, when nothing needs the event
		return nil
	})
}

// trigger adds a checkpoint to c.open, and sends its barrier to all subtasks.
func (c *Coordinator) trigger(b record.Barrier) {
	now := time.Now()
	c.triggered, c.idle.triggered = b.Checkpoint, now
	c.open[b.Checkpoint] = &progress{
		Complete: Complete{Checkpoint: b.Checkpoint, Attempt: b.Attempt},
		phase:    "barrier", triggered: now, since: now, final: b.Final,
	}
	b.Settle = c.settling
	c.opts.Subtasks.Trigger(b)
}

// prepare stores the manifest of a checkpoint that all subtasks have acknowledged.
//
// It also decides whether the next barriers must be settled. A subtask asks for that while it holds
// back results until a settled checkpoint. Such a barrier pauses the sources, so prepare resumes
// them once no subtask asks any more. It also resumes them while records wait for a service that is
// down, or for further input, because those cannot finish, however long the sources pause.
func (c *Coordinator) prepare(ctx context.Context, a barrier.Prepare) {
	p := c.open[a.Checkpoint]
	p.Identity = a.Identity
	settling := p.asksToSettle && !p.cannotSettle
	if c.settling && !settling {
		c.opts.Subtasks.Resume()
	}
	c.settling = settling

	c.phase(p, "barrier", "manifest")
	complete, show := p.Complete, c.offsetsDue(p)
	p.shown = show != nil
	failpoint.Pass(failpoint.AllAcknowledged)
	c.async(ctx, func() (barrier.Event, error) {
		m, err := c.store(ctx, complete, show)
		failpoint.Pass(failpoint.ManifestWritten)
		return prepared{barrier.Prepared{Checkpoint: a.Checkpoint}, m}, err
	})
}

// offsetsEvery is the minimum interval between offset commits to the consumer group. A
// transaction's commit waits for its offsets, which take longer than the manifest. See
// docs/internals/decisions/006.
const offsetsEvery = time.Second

// showing orders the offset commits of checkpoints. The group keeps the offsets that were written
// last, regardless of the order in which transactions commit. Each checkpoint must therefore write
// its offsets after the previous one has, or the group's offsets could go back.
type showing struct {
	before <-chan struct{} // closed once the previous checkpoint's offsets are written
	done   chan<- struct{} // to be closed afterwards
}

// offsetsDue returns nil if checkpoint p skips the offset commit to the consumer group. A final
// checkpoint never skips it, and neither does any checkpoint if Interval is at least offsetsEvery.
func (c *Coordinator) offsetsDue(p *progress) *showing {
	soon := c.opts.Interval < offsetsEvery && time.Since(c.shownAt) < offsetsEvery
	if soon && !p.final {
		return nil
	}
	done := make(chan struct{})
	s := &showing{c.shown, done}
	c.shown, c.shownAt = done, time.Now()
	return s
}

// store writes the manifest and, unless show is nil, the group's offsets. The two run concurrently,
// and the commit waits for both.
func (c *Coordinator) store(ctx context.Context, p Complete, show *showing) (manifest record.Blob, err error) {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() (err error) {
		manifest, err = c.opts.Checkpoints.Prepare(ctx, p)
		return wrap(err, fmt.Sprintf("write the manifest of checkpoint %d", p.Checkpoint))
	})
	if show != nil {
		g.Go(func() error {
			defer close(show.done)
			select {
			case <-show.before:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			return wrap(c.opts.Transactions.CommitOffsets(ctx, p.Identity, p.Positions),
				fmt.Sprintf("commit the consumer group offsets of checkpoint %d", p.Checkpoint))
		})
	}
	err = g.Wait()
	return manifest, err
}

// commit commits the checkpoint that the core has permitted, in the background.
func (c *Coordinator) commit(ctx context.Context, permit barrier.Permit) {
	p := c.open[permit.Checkpoint()]
	p.phase, p.since = "commit", time.Now()
	manifest, complete := p.manifest, p.Complete
	c.async(ctx, func() (barrier.Event, error) {
		return outcome(permit, c.opts.Transactions.Commit(ctx, permit, manifest, complete)), nil
	})
}

// committed forgets checkpoint n and its transaction after the commit, and reports the commit to
// the observer and to Options.Checkpoints.
func (c *Coordinator) committed(n record.CheckpointID) {
	p := c.open[n]
	delete(c.open, n)
	c.phase(p, "commit", "committed")
	c.opts.Observer.Phase(n, "total", time.Since(p.triggered))
	for len(c.opened) > 0 && c.opened[0].checkpoint <= n {
		c.opened = c.opened[1:]
	}
	// Later checkpoints may be skipped only if this one has left nothing to do. No subtask has read
	// a record, the consumer group has the offsets, and neither in-flight records nor held results
	// wait for another checkpoint.
	if !p.busy && p.shown && len(p.InFlight) == 0 && !p.asksToSettle {
		c.idle.quiet = n
	}
	c.last = Committed{Checkpoint: n, At: time.Now(), Manifest: p.manifest}
	c.opts.Checkpoints.Committed(n, p.manifest)
}

// outcome returns the event for a finished commit. After any error, the transaction is in doubt.
func outcome(p barrier.Permit, err error) barrier.Event {
	if err != nil {
		return barrier.CommitUnknown{Checkpoint: p.Checkpoint(), Cause: err}
	}
	return barrier.Committed{Checkpoint: p.Checkpoint()}
}
