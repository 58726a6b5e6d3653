package call

import (
	"bytes"
	"fmt"

	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/managed"
	"github.com/weirstream/weir/topology/internal/runtime/retry"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// With a key, the service has state and timers, which Weir stores. keyed.Operator passes each
// record and each due timer to this operator, which only queues it. The key's state is read when a
// request is built (open), and written when the reply is applied (apply).

// stateful is the operator of the verb call if the option key is set.
type stateful struct {
	*dispatcher
	keyed *keyed.Operator
	store *managed.Store
	// held has the keys whose events wait in the state for a retry; see retry.go. It is nil unless
	// the operator has the option retry. Its methods Find, Full, Flush and HoldBack accept nil. The
	// others are reached only if that option is set.
	held *retry.Keys
	// stopping is true after PrepareStop.
	stopping bool
	// call gives access to the timers and the output of the keyed operator. It is valid during
	// Poll.
	call    *keyed.Call
	effects invoke.Effects
	// emitted counts the results of each event of an entry.
	emitted []uint32
}

// newStateful returns the operator of one subtask. While Full reports true, the keyed operator
// inside it passes on no further records or timers.
func newStateful(ctx *verb.Context, s *settings, f *Function) (_ verb.Async, err error) {
	o, options := new(stateful), f.Prepare(ctx)
	if o.store, err = f.OpenStore(ctx); err != nil {
		return nil, err
	}
	if o.held, err = retry.Open(ctx, s.retry); err != nil {
		return nil, err
	}
	options.Paused = func() bool { return o.Full() }
	if o.keyed, err = keyed.New(ctx, options, o); err != nil {
		return nil, err
	}
	// The argument true makes the items of one key share an entry of a request.
	o.dispatcher, err = newDispatcher(ctx, s, o, true)
	return o, err
}

// Process implements verb.Operator.
func (o *stateful) Process(b *record.Batch) error {
	if err := managed.RestoreWakeups(o.ctx, o.keyed, b); err != nil {
		return err
	}
	return o.keyed.Process(b)
}

// Barrier implements verb.Operator.
func (o *stateful) Barrier(n record.CheckpointID, b *record.Batch) (more bool, err error) {
	if err := o.held.Flush(); err != nil {
		return false, err
	}
	return o.keyed.Barrier(n, b)
}

// Advance implements verb.Timed. It first moves the events whose retry is due to the backlogs. The
// watermark is held back for the backlogs and for the events that still wait for a retry.
func (o *stateful) Advance(w record.Watermark, b *record.Batch) (verb.Progress, error) {
	o.watermark = w
	released, err := o.release(b, o.capacity())
	if err != nil {
		return verb.Progress{}, err
	}

	p, err := o.keyed.Advance(w, b)
	p.Fired += released
	p.Watermark = o.held.HoldBack(o.holdBack(p.Watermark))
	return p, err
}

// Full implements verb.Async. The operator is full if the backlogs are, or if too many events wait
// for a retry. The second limit ends with PrepareStop.
func (o *stateful) Full() bool { return o.dispatcher.Full() || o.held.Full() && !o.stopping }

// PrepareStop is called by package task when the final barrier of a shutdown is on its way. That
// barrier cannot overtake records, so an operator that is full of events waiting for a retry would
// block it. PrepareStop therefore ends the retries and lifts the limit on such events. Few more can
// come: the sources have stopped, so only the contents of the channels can still arrive.
func (o *stateful) PrepareStop() { o.stopping = true }

// Poll implements verb.Async. It applies the replies and starts further calls. If an operator with
// the option retry was full, Poll also releases events whose retry is due.
func (o *stateful) Poll(b *record.Batch) (worked bool, err error) {
	wasFull := o.held != nil && o.Full()
	err = o.keyed.Later(b, func(c *keyed.Call) (err error) {
		o.call = c
		worked, err = o.poll()
		return err
	})
	if err != nil || !wasFull {
		return worked, err
	}

	// The results in b still refer to the items that have just returned to the pool. release must
	// not reuse and overwrite those, so it runs with an empty pool.
	inUse := o.pool
	o.pool = pool{}
	defer func() { o.pool = inUse }()

	// Retries are normally released by Advance, which the subtask does not call on a full operator.
	// If more input is waiting, it fills the operator again at once, and the retries would starve.
	// So they get half of the free capacity here: release fills the backlogs up to a total that is
	// halfway between their current size and their capacity.
	released, err := o.release(b, (o.Waiting()+o.capacity()+1)/2)
	return worked || released > 0, err
}

// Ahead implements step.Ahead.
func (o *stateful) Ahead(records []record.Record) int { return o.store.Ahead(records) }

// Record implements keyed.Handler. It adds r to a backlog. If an earlier event of the key waits for
// a retry, r waits behind it in the state instead.
func (o *stateful) Record(c *keyed.Call, r *record.Record) error {
	c.Detach(r)
	r.Group = c.Group
	if k := o.held.Find(c.Key); k != nil {
		return o.held.Append(k, r)
	}
	return o.accept(c.Batch, r, o.earliest(c))
}

// Timer implements keyed.Handler. It queues a wake-up in the same way as Record queues a record.
func (o *stateful) Timer(c *keyed.Call, tag []byte) error {
	wakeup := managed.Wakeup(c, tag)
	if k := o.held.Find(c.Key); k != nil {
		return o.held.Append(k, &wakeup)
	}
	o.enqueue(&wakeup, nil, o.earliest(c))
	return nil
}

// earliest returns the earliest time that a result of c can have.
func (o *stateful) earliest(c *keyed.Call) int64 {
	if o.ctx.Timed {
		return c.Time
	}
	return o.watermark.Time
}

// open implements handler. It adds the key's state to the entry. If a timer of the key is due
// before the first item, the entry is for that timer instead. A wake-up for which no timer is due
// is finished without a call.
func (o *stateful) open(e *entry) error {
	r := &e.first.record
	k := o.held.Find(r.Key)
	e.tries = k.Tries()

	timer, err := o.store.TimerBefore(o.call, r)
	switch {
	case err != nil:
		return err
	// TimerBefore has removed the timer only from the loaded copy of the key. That copy is not
	// saved, so the timer stays in the state until the reply is applied.
	case timer.Name != "":
		event := invoke.Event{Timer: timer.Name, Time: timer.At}
		o.store.Describe(&event)
		e.timer, e.timerAt, e.firedAt, e.state = timer.Name, timer.At, timer.FiredAt, event.State
		return nil
	case managed.IsWakeup(r):
		e.first.done = true
		if err := o.store.FinishWakeup(r); err != nil {
			return err
		}
		return o.pop(k, 1)
	}

	event := invoke.Event{Time: r.Timestamp}
	o.store.Describe(&event)
	e.state, e.horizon = event.State, o.store.Horizon(&event)
	// The horizon is the latest time that a further record of this entry may have. An event may set
	// a timer that is due before the next event. Unless the service can stop at that point and
	// handle only a part of the entry, the entry takes no record that is due later than r.
	if o.ctx.Timed && (o.noPartial || !o.client.Partial()) {
		e.horizon = min(e.horizon, r.Due())
	}
	return nil
}

func (o *stateful) apply(e *entry, outcome *service.Outcome) error {
	if outcome.Retry != nil {
		return o.applyRetry(e, outcome)
	}
	return o.applyHandled(e, outcome)
}

// applyHandled finishes the events that an outcome covers, which are the first events of the entry,
// as many as the service has handled. There is at least one. If the events were copies of ones that
// wait for a retry (item.lent), it also removes the originals from the state, by calling pop.
func (o *stateful) applyHandled(e *entry, outcome *service.Outcome) error {
	err := convert(&o.effects, outcome, o.branches)
	switch {
	case err != nil:
	case e.timer != "":
		err = o.applyTimer(e, outcome)
	default:
		err = o.applyRecords(e, outcome)
	}
	if err != nil || !e.first.lent {
		return err
	}

	k, events := o.held.Find(e.first.record.Key), covered(e, outcome)
	o.held.Handled(k, e.timeOf(events-1))
	if e.timer != "" {
		return nil
	}
	return o.pop(k, events)
}

// applyRecords saves the key's new state and timers, and emits the results of the entry's records.
func (o *stateful) applyRecords(e *entry, outcome *service.Outcome) error {
	latest, accepted := latestAccepted(e, outcome)
	o.call.ForRecord(latest, 0)
	if err := o.store.Load(o.call); err != nil {
		return err
	}
	// Saving the key restarts its TTL, which rejected records must not do. If all records were
	// rejected, the key is saved only if the service has changed its state or its timers.
	if accepted || outcome.State != nil && !bytes.Equal(outcome.State, e.state) || len(outcome.Timers) > 0 {
		if err := o.save(e, &invoke.Event{Time: latest.Timestamp}); err != nil {
			return err
		}
	}
	o.emitted = append(o.emitted[:0], make([]uint32, e.count)...)
	for i := range outcome.Results {
		of := outcome.Results[i].Of
		o.call.ForRecord(&e.items[of].record, o.emitted[of])
		o.branches.Emit(o.call, &e.items[of].record, &o.effects.Results[i])
		o.emitted[of]++
	}
	return finish(e, outcome, o.ctx.Reject)
}

// latestAccepted returns the covered record with the greatest due time that is not rejected, and
// reports whether there is one. It returns the first record otherwise.
func latestAccepted(e *entry, o *service.Outcome) (latest *record.Record, found bool) {
	latest, rejected := &e.first.record, o.Rejections
	for i, it := range e.items[:covered(e, o)] {
		if len(rejected) > 0 && rejected[0].Of == i {
			rejected = rejected[1:]
		} else if !found || it.record.Due() >= latest.Due() {
			latest, found = &it.record, true
		}
	}
	return latest, found
}

// applyTimer removes the timer that has fired, saves the key, and emits the results.
func (o *stateful) applyTimer(e *entry, outcome *service.Outcome) error {
	if err := o.store.LoadAt(o.call, &e.first.record, e.firedAt, e.timer); err != nil {
		return err
	}
	o.store.RemoveTimer(e.timer)
	if err := o.save(e, &invoke.Event{Timer: e.timer, Time: e.timerAt}); err != nil {
		return err
	}
	cause := o.call.Blank()
	for i := range o.effects.Results {
		o.branches.Emit(o.call, &cause, &o.effects.Results[i])
	}
	if len(outcome.Rejections) == 0 {
		return nil
	}
	return o.ctx.Reject(&cause, fmt.Errorf("timer %q: %w", e.timer, rejection(outcome.Rejections[0])))
}

// save applies the state and the timers of o.effects to the loaded key. If the store refuses them,
// the error is an outcomeError, which makes the entry count as a failed call. A fatal error is
// returned as it is.
//
// If the entry was sent without state, any stored state had expired by then. Store.Continue then
// drops that state, which the key has regained by being loaded again.
func (o *stateful) save(e *entry, event *invoke.Event) error {
	o.store.Continue(event, e.state != nil)
	if err := o.store.Apply(event, &o.effects); err != nil {
		return step.Refuse(func(_ *record.Record, cause error) error { return outcomeError{cause} }, nil, err)
	}
	return o.store.Save()
}
