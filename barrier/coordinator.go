package barrier

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/record"
)

// ErrExpiring ends an attempt whose oldest transaction is close to its timeout. Kafka would abort
// that transaction anyway, and later checkpoints must not commit without it.
var ErrExpiring = errors.New("transaction comes near its timeout")

// ErrCommitUnknown ends an attempt that has an in-doubt transaction: no response shows whether it
// is committed. Recovery resolves it.
var ErrCommitUnknown = errors.New("outcome of the commit is unknown")

// CoordinatorOptions describe one attempt.
type CoordinatorOptions struct {
	Attempt record.Attempt
	// Subtasks is the number of acknowledgements that complete a checkpoint.
	Subtasks int
	// Next is the first checkpoint to be triggered: one more than the last committed.
	Next record.CheckpointID
	// Slots is the number of transactional ids, at least 2, or 0 for a job without transactions.
	Slots int
	// MaxInFlight bounds the checkpoints that are triggered and not committed.
	MaxInFlight int
}

func (o CoordinatorOptions) validate() error {
	switch {
	case o.Subtasks < 1:
		return fmt.Errorf("a coordinator of %d subtasks", o.Subtasks)
	case o.Next < 1:
		return fmt.Errorf("checkpoints start at 1, not at %d", o.Next)
	case o.Slots < 0 || o.Slots == 1:
		return fmt.Errorf("%d transactional ids: one transaction must be open while another is committed", o.Slots)
	case o.MaxInFlight < 1:
		return fmt.Errorf("at most %d checkpoints in flight", o.MaxInFlight)
	}
	return nil
}

// Coordinator drives the checkpoints of one attempt, from the first transaction to the end of the attempt or the last
// commit after a Stop.
type Coordinator struct {
	opts CoordinatorOptions
	// begun is set by Begin; started once the sources run.
	begun, started bool
	// due is true from the end of an interval until the next trigger. The final barrier does not
	// wait for an interval.
	due bool
	// draining is set by Stop.
	draining bool
	// drained is set once the final barrier is triggered, or if none is needed.
	drained bool
	// over is set once EndAttempt or Finished is emitted.
	over bool
	// next is the checkpoint whose records are being read now; current is the slot of its transaction.
	next    record.CheckpointID
	current int
	slots   []slot
	// ready lists the open slots that no barrier has named yet, oldest first. flight lists the
	// checkpoints that are triggered and not committed, in ascending order.
	ready  []int
	flight []flight
	// out collects the actions of the current Step.
	out []Action
}

// noSlot stands for the slot of a checkpoint without a transaction.
const noSlot = -1

// NewCoordinator returns a coordinator that waits for Begin.
func NewCoordinator(o CoordinatorOptions) (*Coordinator, error) {
	if err := o.validate(); err != nil {
		return nil, fmt.Errorf("checkpoint coordinator: %w", err)
	}
	return &Coordinator{opts: o, next: o.Next, current: noSlot, slots: make([]slot, o.Slots)}, nil
}

// InFlight returns the number of checkpoints that are triggered and not committed.
func (c *Coordinator) InFlight() int { return len(c.flight) }

// Step handles one event and returns the actions to carry out. After EndAttempt or Finished, it
// ignores all events.
func (c *Coordinator) Step(e Event) []Action {
	if c.over {
		return nil
	}
	c.out = nil
	if err := c.take(e); err != nil {
		c.end(err)
		return c.out
	}
	c.prepare()
	c.commit()
	c.trigger()
	c.finish()
	return c.out
}

// take applies e to the coordinator's state. An error ends the attempt.
func (c *Coordinator) take(e Event) error {
	switch e := e.(type) {
	case Begin:
		return c.begin()
	case IntervalElapsed:
		// An interval that ends before the sources run asks for no checkpoint.
		c.due = c.started
	case TransactionOpened:
		return c.opened(e.Slot, e.Identity)
	case SlotReleased:
		return c.released(e.Slot)
	case Acknowledged:
		return c.acknowledged(e)
	case Prepared:
		return c.advance(e.Checkpoint, preparing, prepared)
	case Committed:
		return c.committed(e.Checkpoint)
	case CommitUnknown:
		return fmt.Errorf("checkpoint %d: %w: %w", e.Checkpoint, ErrCommitUnknown, e.Cause)
	case Expiring:
		// A warning about a checkpoint that has been committed meanwhile is ignored.
		if e.Checkpoint >= c.oldest() {
			return fmt.Errorf("checkpoint %d: %w", e.Checkpoint, ErrExpiring)
		}
	case Failed:
		return fmt.Errorf("attempt %d: %w", c.opts.Attempt, e.Cause)
	case Stop:
		c.draining = true
	}
	return nil
}

// begin opens a transaction in every slot. The method opened starts the sources once all are open.
// A job without transactions has no slots, and starts at once.
func (c *Coordinator) begin() error {
	if c.begun {
		return fmt.Errorf("%w: the attempt began twice", ErrProtocol)
	}
	c.begun = true
	for i := range c.slots {
		c.open(i)
	}
	if len(c.slots) == 0 {
		c.start(record.Identity{})
	}
	return nil
}

func (c *Coordinator) start(i record.Identity) {
	c.started = true
	c.emit(Start{i})
}

// trigger emits the next barrier if the sources run, an interval has elapsed or a stop was
// requested, and MaxInFlight allows it. No barrier follows the final one.
//
// A barrier names the transaction for the records after it, so it also waits until an unused
// transaction is open. The final barrier needs none, because no records follow it.
func (c *Coordinator) trigger() {
	if !c.started || c.drained || !c.due && !c.draining || len(c.flight) == c.opts.MaxInFlight {
		return
	}
	b := record.Barrier{Checkpoint: c.next, Attempt: c.opts.Attempt, Final: c.draining}
	following := noSlot
	if !c.draining && len(c.slots) > 0 {
		if len(c.ready) == 0 {
			return
		}
		following, c.ready = c.ready[0], c.ready[1:]
		b.Next = c.slots[following].identity
	}
	c.flight = append(c.flight, newFlight(c.next, c.current, c.opts.Subtasks))
	c.current = following
	c.next++
	c.due, c.drained = false, c.draining
	c.emit(Trigger{b})
}

// finish aborts the unused transactions of a drained attempt, and emits Finished once all slots are
// free.
func (c *Coordinator) finish() {
	if !c.draining || len(c.flight) > 0 {
		return
	}
	if !c.started { // no record was read, so no barrier is needed
		c.drained = true
	}
	if !c.drained {
		return
	}
	for _, i := range c.ready {
		c.abort(i)
	}
	c.ready = nil
	if !slices.ContainsFunc(c.slots, func(s slot) bool { return s.state != free }) {
		c.over = true
		c.emit(Finished{})
	}
}

func (c *Coordinator) end(cause error) {
	c.over = true
	c.emit(EndAttempt{cause})
}

func (c *Coordinator) emit(a Action) { c.out = append(c.out, a) }
