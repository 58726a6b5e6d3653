package aggregate

import (
	"errors"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Take a count by shop with a TTL of one hour. After orders at 9:00 and 9:30, the count is 2. An
// order at 10:45 comes more than an hour after the last one, so the count starts again at 1. Each
// entry stores the time of its last use, so the record itself finds out that its key has expired.
// If the Kafka timestamps of the orders are less than an hour apart, the count continues.
//
// A key that gets no further record is removed by the horizon, which follows the watermark. The
// readers do not learn of that. If they must, as with final: true, each key also has a timer, which
// declares its row final.
//
// The option final_at gives each key a fixed end instead, such as the end of its day. It uses the
// same code: the TTL is one millisecond, and each record counts as if it came just before that end.
//
// An input without event time (ctx.Timed is false) has no watermark. Package keyed then estimates
// one from the Kafka timestamps, and records can still arrive with times before that estimate.
// A keyed.Call is the processing of one record or timer: it has the key and the time, and takes the
// results.

// expiring is the operator with a TTL by event time, or with final_at. The embedded keyed.Operator
// orders the records and the timers, and calls Record and Timer for them.
type expiring struct {
	*keyed.Operator
	ctx  *verb.Context
	fold *fold
	// deadline computes the end of a key from the expression final_at. It is nil without that option.
	deadline *expiry.Deadline
	// passed is the time before which all timers have fired. With event time, that is the watermark
	// that the operator has sent downstream.
	passed int64
	// ended is the time just after the latest expiry of a key with distinct values, or 0. Those
	// values have entries of their own, which only the horizon removes. If the TTL must pass by the
	// Kafka timestamps as well as by event time (CountsBothTimes), the horizon can lag behind the
	// expiry of the key. The key's next row would then find the old values, and not count them
	// again. Record therefore advances the horizon to this time.
	ended int64
}

// newExpiring returns the operator that adds records with f. deadline is nil without final_at.
func newExpiring(f *fold, deadline *expiry.Deadline) (_ *expiring, err error) {
	e := &expiring{ctx: f.ctx, fold: f, deadline: deadline, passed: record.NoTime}

	ctx := *f.ctx
	ctx.Reject = e.reject
	e.Operator, err = keyed.New(&ctx, keyed.Options{NoKey: errNoKey, Estimates: f.ttl.Estimated()}, e)
	return e, err
}

// reject applies on_error. An aggregate ignores a tombstone, also one without a key.
func (e *expiring) reject(r *record.Record, cause error) error {
	if r.Value == nil && errors.Is(cause, errNoKey) {
		return nil
	}
	return e.ctx.Reject(r, cause)
}

// Ahead implements step.Ahead. It prefetches the entries of the next records.
func (e *expiring) Ahead(records []record.Record) int { return e.fold.Ahead(records) }

// Advance implements verb.Timed. It runs the records and the timers that are due, and then advances
// the horizon.
func (e *expiring) Advance(w record.Watermark, b *record.Batch) (verb.Progress, error) {
	p, err := e.Operator.Advance(w, b)
	e.passed = e.Passed(p)
	e.fold.horizon.Pass(e.Removable(e.passed))
	return p, err
}

// Barrier implements verb.Operator. It emits the pending rows before it stores the horizon, because
// the store may drop a key only after its pending row is emitted.
func (e *expiring) Barrier(n record.CheckpointID, b *record.Batch) (more bool, err error) {
	if more, err := e.fold.emitChanged(b); more || err != nil {
		return more, err
	}
	if err := e.fold.horizon.Store(); err != nil {
		return false, err
	}
	return e.Operator.Barrier(n, b)
}

// ExpiresAt implements keyed.Expirer. It returns the last time at which a record still finds the
// state of the call's key, or record.EndOfTime if the key is absent or undated.
func (e *expiring) ExpiresAt(c *keyed.Call, _ uint8) (int64, error) {
	entry, found, err := e.fold.get(c.Group, c.Key)
	if err != nil || !found {
		return record.EndOfTime, err
	}
	use := expiry.ReadUse(entry)
	return e.fold.ttl.LastLive(use.Last, use.Dated()), nil
}

// Record implements keyed.Handler. It renews the TTL of the record's key, or starts the key again
// if it has expired, and then adds the record. With final_at, a record that is due at or after the
// end of its key goes to on_late instead.
func (e *expiring) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		return nil
	}

	at, err := e.timeOf(c, r)
	if err != nil {
		return err
	}
	if e.deadline != nil {
		if cause := expiry.Late(r, at); cause != nil {
			return step.Fatal(e.ctx.Late(r, cause))
		}
	}
	if err := e.fold.read(r); err != nil {
		return err
	}

	if c.Time >= e.ended { // a delayed record must not find the distinct values of an earlier row
		e.fold.horizon.Pass(e.ended)
	}
	c.NoteUse() // lets the horizon wait for the partition whose event times lag most
	e.fold.horizon.Begin(c)
	next := expiry.Use{Last: at}
	if e.deadline == nil {
		next = e.fold.ttl.UseBy(c, at)
	}
	entry, found, err := e.fold.upsert(c.Group, c.Key)
	if err != nil {
		return step.Fatal(err)
	}
	if found && e.fold.accumulators.HasLimits() {
		if err := e.fold.admit(c.Group, entry, next); err != nil {
			return err
		}
	}
	if entry, err = e.renew(c, next, entry, found); err != nil {
		return step.Fatal(err)
	}
	// Apply on_error here. If the error were returned, package keyed would discard all results of
	// this call, including the last ones of an expired row that renew has emitted.
	if cause := e.add(c, r, entry); cause != nil {
		return step.Fatal(step.Refuse(e.ctx.Reject, r, cause))
	}
	return nil
}

// timeOf returns the time from which a record keeps its key alive. A record is carried if it got its
// time before an edit changed where the source takes its times from.
//
//	with final_at                      the last millisecond before the end of the key
//	with event time                    the time at which the record is due
//	if it is carried                   the wall clock, as its own time is no longer comparable
//	without event time                 the time of the call, which follows the Kafka timestamp
//	without a Kafka timestamp either   expiry.Undated
func (e *expiring) timeOf(c *keyed.Call, r *record.Record) (int64, error) {
	switch {
	case e.deadline != nil:
		return e.deadline.Last(r)
	case e.ctx.Timed, c.Carried():
		return c.UsedAt(c.Time), nil
	case r.Timestamp < 0:
		return expiry.Undated, nil
	}
	return min(c.Time, record.MaxTime), nil
}

// add adds r to entry, and emits the new row unless that waits for the next checkpoint.
func (e *expiring) add(c *keyed.Call, r *record.Record, entry []byte) (err error) {
	defer step.Recover(&err)

	result, err := e.fold.add(c.Batch, c.Group, r, entry)
	if result != nil {
		c.Pass(result)
	}
	return err
}

// renew notes that a record with the times in next uses the call's key, and returns the entry to which
// the record must be added. That is the stored entry if the key is alive, and an empty one if the
// key is new or has expired. entry and found are the results of fold.upsert.
//
// A TTL begins for a new key, for an expired one, and for an undated one that gets its first time.
// If rows become final, renew sets the key's timer in those three cases. A later record does not
// move the timer, which sets itself again if it fires too early.
func (e *expiring) renew(c *keyed.Call, next expiry.Use, entry []byte, found bool) (_ []byte, err error) {
	f := e.fold
	was := expiry.ReadUse(entry)
	expired := found && f.horizon.Expired(c.Group, was, next)
	if found && !expired && was.Dated() { // the key is alive, and its TTL is running already
		f.horizon.NextUse(c, was, next).Put(entry)
		return entry, nil
	}

	use := f.horizon.FirstUse(c, next)
	switch {
	case !found:
		// The key is usually new. But an earlier row of it may have had no timer, so that the
		// horizon removed it without a message to the readers. If rows become final, any earlier
		// row of the key is therefore declared final first.
		err = e.end(c, nil)
	case expired:
		entry, err = e.restart(c, entry)
	case use.Dated():
		err = f.dateSeen(c.Group, c.Key, use)
	}
	if err != nil {
		return nil, err
	}

	use.Put(entry)
	if f.layout.Final && use.Dated() {
		err = c.SetTimer(f.ttl.Removal(use.Kept), nil)
	}
	return entry, err
}

// restart ends the row of an expired key, and returns an empty entry. A record can find its key
// expired before the timer of that key has fired. The readers must see no difference, so the last
// results get the time of that timer, as long as that lies between e.passed and the time of the
// record.
func (e *expiring) restart(c *keyed.Call, entry []byte) ([]byte, error) {
	now := c.Time
	c.Time = min(now, max(e.fold.ttl.Removal(expiry.ReadUse(entry).Kept), e.passed))
	err := e.end(c, entry)
	c.Time = now
	return e.fold.emptied(entry), err
}

// end emits the last results of a key: its pending row if it has one, and then, if rows become
// final, the message that says so. entry is nil if the store no longer has the key.
func (e *expiring) end(c *keyed.Call, entry []byte) error {
	// The distinct values of the key must expire with it, even if the horizon lags; see expiring.ended.
	if entry != nil && len(e.fold.seen) > 0 && e.ctx.Timed && e.CountsBothTimes() {
		e.ended = max(e.ended, e.fold.ttl.Removal(expiry.ReadUse(entry).Kept)+1)
	}
	if entry != nil && e.fold.header.isPending(entry) {
		r, ok, err := e.fold.changedRow(c.Batch, c.Group, c.Key, entry)
		if err != nil {
			return err
		}
		if ok {
			c.EmitRecord(r)
		}
	}
	if e.fold.layout.Final {
		c.EmitFinal()
	}
	return nil
}

// Timer implements keyed.Handler. If the TTL of the key has ended, it makes the row final and
// deletes the entry. If the key has had a record since the timer was set, ttl.Due sets it again for
// the new end. A timer with stage.ResendTag has another purpose; see current_rows.go.
func (e *expiring) Timer(c *keyed.Call, tag []byte) error {
	if string(tag) == stage.ResendTag {
		return e.resend(c)
	}

	f := e.fold
	if !f.layout.Final { // an edit has removed final or final_at since the timer was set
		return nil
	}
	entry, found, err := f.get(c.Group, c.Key)
	if err != nil {
		return err
	}
	if !found {
		return e.end(c, nil)
	}

	use := expiry.ReadUse(entry)
	if !use.Dated() {
		return nil
	}
	if due, err := f.ttl.Due(c, use); !due {
		return step.Fatal(err)
	}

	// Without event time the watermark is only estimated, so a record with an earlier time may
	// still come. It starts a new row, and must not find the distinct values of the final one.
	// Advancing the horizon removes them.
	if !e.ctx.Timed {
		f.horizon.Pass(f.ttl.Removal(use.Kept) + 1)
	}
	if err := e.end(c, entry); err != nil {
		return step.Fatal(err)
	}
	return step.Fatal(f.table.Delete(c.Group, c.Key))
}
