package keyed

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"

	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Handler is the logic of an operator. An error is a record error to which on_error applies, unless
// it is marked by step.Fatal. The results of a call that fails are discarded, but its changes to the
// state are not. A handler therefore evaluates expressions first.
//
// A handler may also implement step.Ahead. Ahead receives the records that are handled on arrival.
// For most of the items that are about to leave the queue, it receives records with only Key and Group.
type Handler interface {
	// Record handles a record, which has a key and may be a tombstone.
	Record(c *Call, r *record.Record) error
	// Timer handles a timer or an alarm.
	Timer(c *Call, tag []byte) error
}

// Options choose how an operator schedules its Handler.
type Options struct {
	// Ordered queues each record until the watermark has passed it, so that the handler gets the
	// records of a key by time. It requires an input with event time.
	Ordered bool
	// Arrival replaces Ordered for the option "order: arrival". The handler gets each record as it
	// arrives. The operator can continue from the state of an Ordered one, and the other way round.
	Arrival bool
	// Holds, in an operator that is not Ordered, selects records that wait while a table is loading.
	// They keep their order. Timers wait too.
	Holds func(r *record.Record) bool
	// TimersLag makes timers go by the watermark of the last barrier, in an operator that is not
	// Ordered. They must emit nothing, because they do not hold back the watermark of the results.
	TimersLag bool
	// Estimates stores Call.Estimate with each checkpoint.
	Estimates bool
	// Alarms enables Call.SetAlarm. The state then needs AlarmTable.
	Alarms bool
	// Release gets each record that has waited after Call.Delay. Call.Time is then the wall clock.
	Release func(c *Call, r *record.Record)
	// NewValues declares that no result is a copy of an input record. Internal headers, which one
	// step adds for a later one (record.InternalPrefix), then cannot reach a result, so the
	// operator drops them from the records that it queues.
	NewValues bool
	// NoKey replaces the error for a record without a key.
	NoKey error
	// SortKey, if set, appends bytes that order the records of one key and due time before their
	// origins do. It requires Ordered. A record that bypasses the queue is not ordered by it, so the
	// planner must not declare the input as presorted; see ordering.HasThenBy.
	SortKey func(dst []byte, r *record.Record) ([]byte, error)
	// PassesTombstones declares that the handler passes each tombstone, and at most one value of a
	// key and due time. SortKey then does not change the order of those results; see tombstones.go.
	PassesTombstones bool
	// Passes declares that the handler calls Call.Pass with the value of each record, and does
	// nothing else. The operator may then emit presorted records without calling the handler; see
	// passRun.
	Passes bool
	// Paused, if set, reports whether the handler cannot take more work now, as while it waits to
	// retry a call. Due items stay in the queue while it returns true.
	Paused func() bool
}

// The names of the tables.
const (
	queueTable = "queue"
	alarmTable = "alarms"
)

// QueueTable describes the table of buffered records and timers, which every operator has. inputs
// describe the records by their Side for "weir state", and may be omitted.
func QueueTable(inputs ...Input) verb.TableSpec { return shownTable(queueTable, inputs) }

// AlarmTable describes the table of wall-clock timers.
func AlarmTable() verb.TableSpec { return shownTable(alarmTable, nil) }

// One call of Advance handles at most partItems items, and ends once its results have partBytes.
// partItems is above the size of a batch, so that the queue shrinks while records arrive.
const partItems, partBytes = 4096, 1 << 20

// Operator implements verb.Timed and topology.Parted.
type Operator struct {
	ctx     *verb.Context
	opts    Options
	handler Handler
	// ahead is the handler if it prefetches state for arriving records, and otherwise nil.
	ahead     step.Ahead
	validator *step.Validator
	// finisher is the handler if that is a Finisher, and otherwise nil. defers is true while Finish
	// is sure to be called at the end of the batch, so that the handler may leave work until then;
	// see Call.Defer.
	finisher Finisher
	defers   bool
	// flusher is the handler if that is a Flusher, and otherwise nil.
	flusher Flusher
	// alarms is nil without Options.Alarms.
	queue, alarms *queue.Queue
	// ringing is true while the items of alarms are handled.
	ringing bool
	// due takes the due items from either queue, and lets the handler prefetch their state.
	due lookahead
	// watermark is the last one that Advance has received.
	watermark record.Watermark
	// atBarrier is the time of that watermark at the last barrier.
	atBarrier int64
	// newest is the greatest timestamp that this operator has received, or that the sources have
	// reported with the watermark. It limits the watermark of an input without event time.
	newest int64
	// call is reused for every call of the handler. stamps allocates the stamps of results.
	call   Call
	stamps record.Stamps
	// bypass tells whether the current record skips the queue; see presorted.go.
	bypass bypass
	// backlog is nil unless the operator sorts a backlog.
	backlog *backlog
	// longWait ends the wait of records on a quiet input; see settle.go.
	longWait waitTimer
	// skew is zero unless the state comes from plan version 1; see former_skew.go.
	skew formerSkew
	// bothTimes is true if Kafka timestamps count for a TTL. Only then are slowest (slowest.go),
	// lags (lags.go) and read (removal.go) in use.
	bothTimes bool
	slowest   queue.Times
	lags      [2]queue.Lag
	read      readProgress
	// now is the wall clock at the start of the batch. It is set only if backlog is not nil or
	// bothTimes is true.
	now int64
	// passed is a time before which all items have left the queue.
	passed int64
	// raised is the greatest due time that floor may have given a record, or 0.
	raised int64
	// lookedUp is the result of Call.LookedUp.
	lookedUp int64
	// lastDue is a time after which no buffered record is due.
	lastDue int64
	// out holds the results of the current batch, and outBytes is their size.
	out      []record.Record
	outBytes int
	// stored is the record that a call from the queue receives. The others are scratch memory.
	stored                      record.Record
	order, value, origin, later []byte
}

// New returns the operator. The verb's state must include QueueTable.
//
// Only records take sequence numbers in the queue, and timers do not. So Queue.Sequenced tells
// whether the restored queue may have records.
func New(ctx *verb.Context, opts Options, h Handler) (*Operator, error) {
	o := &Operator{
		ctx: ctx, opts: opts, handler: h, validator: ctx.Validator(), watermark: record.NoWatermark(), newest: record.NoTime,
		passed: record.NoTime, atBarrier: record.NoTime,
	}
	o.due.handler, _ = h.(step.Ahead)
	o.finisher, _ = h.(Finisher)
	o.flusher, _ = h.(Flusher)
	o.due.timers, _ = h.(TimerPrefetcher)
	// Prefetching on arrival helps only if records can go straight to the handler. In an Ordered
	// operator they can if they arrive sorted (Presorted), or need no sorting (Immediate).
	if !opts.Ordered || ctx.Presorted || ctx.Immediate {
		o.ahead = o.due.handler
	}
	var err error
	o.queue, err = queue.Open(ctx, queueTable)
	if err == nil && opts.Alarms {
		o.alarms, err = queue.Open(ctx, alarmTable)
	}
	o.lastDue = record.NoTime
	if err == nil && o.queue.Sequenced() {
		o.lastDue = record.EndOfTime // the times of restored records are unknown
	}
	// ctx.Immediate asks for records on arrival, so it turns Ordered into Arrival. An operator that
	// is not Ordered also needs Arrival if its queue may have records (Sequenced), as from before
	// an edit that has removed the event time.
	if err == nil && ctx.Immediate && (opts.Ordered || o.queue.Sequenced()) {
		o.opts.Ordered, o.opts.Arrival = false, true
	}
	o.bothTimes = countsBothTimes(&ctx.Pace, o.opts)

	switch {
	// These operators use a restored queue as it is.
	case err != nil, o.opts.Ordered, o.opts.Holds != nil:
	// The operator sorts backlogs, or has restored records from when it did. With Resumes, the stage
	// Order before the operator has taken that work over.
	case ctx.Pace.Sorts, ctx.Pace.Resumes && o.queue.Sequenced():
		o.opts.Arrival = true
		o.backlog, err = newBacklog(o)
	case o.opts.Arrival || o.queue.Sequenced(): // an earlier pipeline may have sorted
		o.opts.Arrival = true
		err = o.releaseBuffered()
	}
	if err == nil {
		o.restoreSkew()
		restored := o.queue.Latest()
		o.slowest, o.lags, o.lookedUp = restored.Slowest, restored.Lags, restored.LookedUp
		o.restoreRaised()
	}
	return o, err
}

// Process implements verb.Operator.
func (o *Operator) Process(b *record.Batch) error {
	_, err := o.ProcessPart(b, math.MaxInt)
	return err
}

// ErrPaused is returned by a Handler that wants to get the same record again later; see
// verb.Retrier. ProcessPart stops, and returns that record and all after it as unhandled. Only a
// Handler that gets its records on arrival may return it.
var ErrPaused = errors.New("the operator waits for a retry")

// ProcessPart implements topology.Parted. It handles the records of b until their results have the
// given number of bytes, or the handler returns ErrPaused. It leaves the results in b, and returns
// the records that it has not handled. on_error applies to a record that fails.
func (o *Operator) ProcessPart(b *record.Batch, bytes int) (rest []record.Record, err error) {
	in := b.Records
	// A full Flusher first emits a part of its results, and the whole batch is returned as
	// unhandled. Process, which passes math.MaxInt, cannot hand records back.
	if o.mustFlush() && bytes < math.MaxInt {
		b.Records = nil
		_, err = o.flush(b)
		return in, err
	}

	o.out, o.outBytes = o.out[:0], 0
	o.defers = o.finisher != nil && !o.opts.Ordered
	o.readClock()
	done := 0
	for done < len(in) && o.outBytes < bytes {
		if cause := o.arriveAll(b, in, &done, bytes); errors.Is(cause, ErrPaused) {
			break
		} else if cause != nil {
			if err := o.reject(&in[done], cause); err != nil {
				return nil, err
			}
			done++
		}
	}
	if err := o.finish(); err != nil {
		return nil, err
	}

	// The results go to b. If all records are handled, their cleared slice becomes the buffer for the
	// next results. Otherwise the caller still needs it.
	clear(in[:done])
	if done < len(in) {
		b.Records, o.out = o.out, nil
		return in[done:], nil
	}
	b.Records, o.out = o.out, in
	return nil, nil
}

// arriveAll handles the records from in[*done] on, and advances *done. It stops once the results
// have the given number of bytes, or at the first error, which belongs to in[*done].
func (o *Operator) arriveAll(b *record.Batch, in []record.Record, done *int, bytes int) (err error) {
	defer step.Recover(&err)
	for seen := 0; *done < len(in) && o.outBytes < bytes; *done++ {
		// The handler has prefetched the state for the records before the index seen. Prefetching
		// is skipped while the records will probably wait in the queue.
		if o.ahead != nil && *done >= seen && !o.backlog.isSorting() {
			seen = *done + o.ahead.Ahead(in[*done:])
		}
		// An operator that settles may have passed the record's due time. floor raises that time, and
		// must precede the calls that read it.
		if o.ctx.Timed && o.settles() {
			o.floor(&in[*done])
		}
		// catchUp handles the queued items that precede the record, and sets o.bypass. passRun may then
		// advance *done, but always leaves one record for arrive.
		if o.ctx.Presorted && o.opts.Ordered {
			if err := o.catchUp(b, in[*done:]); err != nil {
				return err
			}
		}
		if o.bypass.active && o.opts.Passes {
			o.passRun(b, in, done, bytes)
		}
		if err := o.arrive(b, &in[*done]); err != nil {
			return err
		}
	}
	return nil
}

var errNoKey = errors.New("the record has no key, and an operator with state needs one")

// newCall returns the call for a record that does not come from the queue.
func (o *Operator) newCall(b *record.Batch, r *record.Record) *Call {
	c := &o.call
	c.op, c.Batch, c.cause, c.order, c.Cursor, c.emitted = o, b, r, nil, nil, 0
	c.resume, c.inOrder = c.resume[:0], false
	return c
}

// arrive validates a record, and either queues it or passes it to the handler. A record whose
// handler has called Call.Resume is held, so that Advance continues with it.
func (o *Operator) arrive(b *record.Batch, r *record.Record) error {
	c := o.newCall(b, r)
	if r.Key == nil {
		return cmp.Or(o.opts.NoKey, errNoKey)
	}
	if err := o.validator.Validate(r); err != nil {
		return err
	}
	c.Key, c.Group = r.Key, o.ctx.Group(r)
	c.begin(r)
	o.newest = max(o.newest, r.Timestamp)
	if o.backlog != nil {
		if now, err := o.backlog.admit(c, r); !now {
			return err
		}
	}
	switch {
	case o.opts.Ordered:
		return o.arriveOrdered(r)
	case o.holds(r):
		return o.hold(r)
	}
	if err := o.handler.Record(c, r); err != nil || len(c.resume) == 0 {
		return err
	}
	return o.hold(r)
}

// buffer queues the record of the call at the given time, with the progress that the call has made.
// It appends a sequence number to order, which makes the item unique.
func (o *Operator) buffer(r *record.Record, at int64, order []byte) error {
	o.order = binary.BigEndian.AppendUint64(order, o.queue.Sequence())
	o.lastDue = max(o.lastDue, at)
	if o.opts.NewValues && len(r.Headers) > 0 {
		public := *r
		public.Headers, r = record.PublicHeaders(r.Headers), &public
	}
	o.value = appendRecordHead(appendProgress(o.value[:0], o.call.emitted, o.call.resume), r, o.ctx.Sources)
	return o.queue.PushParts(at, o.call.Group, r.Key, o.order, o.value, r.Value)
}

// reject discards the results of the failed call and applies on_error.
func (o *Operator) reject(r *record.Record, cause error) error {
	kept := len(o.out) - min(int(o.call.emitted), len(o.out))
	clear(o.out[kept:])
	o.out = o.out[:kept]
	return step.Refuse(o.ctx.Reject, r, cause)
}

// Barrier implements verb.Operator. It first emits the results that a Flusher has postponed, one
// part in each call. Then it writes the queues to the state, with the clocks of the key groups. A
// clock (queue.Clock) has the times that the operator needs again after a restore.
func (o *Operator) Barrier(_ record.CheckpointID, b *record.Batch) (more bool, err error) {
	if flushed, err := o.flush(b); flushed || err != nil {
		return flushed, err
	}
	o.atBarrier = o.watermark.Time
	// Tests turn this deliberate bug on, to check that they detect a queue that is not stored.
	if planted.Is(planted.LoseTimers) {
		return false, nil
	}
	// No record is left in the queue. Resetting the sequence tells the next restore that it need
	// not search for any.
	if o.opts.Arrival && o.queue.Sequenced() && !o.holding() && o.backlog.isEmpty() {
		o.queue.ResetSequence()
	}
	// An operator that settles can have passed the watermark. It then stores how far it has got, so
	// that Operator.floor still raises earlier due times to that time after a restore.
	if o.opts.Estimates || o.ctx.Timed && o.passed > o.watermark.Time && o.settles() {
		o.storeClock(queue.Clock{Estimate: o.estimate()})
	} else if o.ctx.Timed && o.queue.Ready() {
		// Clocks that the watermark and the queue have passed need not be stored any longer. Ready is
		// false while the queue still sorts in its items after a change of the key groups.
		o.queue.DropClocks(min(o.watermark.Time, o.queue.Next()))
	}
	if o.lookedUp > 0 {
		o.storeClock(queue.Clock{LookedUp: o.lookedUp})
	}
	o.storeSlowest()
	o.storeLags()
	err = o.queue.Flush()
	if err == nil && o.alarms != nil {
		err = o.alarms.Flush()
	}
	return false, err
}
