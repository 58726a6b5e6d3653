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

// expiring is the operator with a TTL by event time, or with final_at. The horizon of its fold
// decides which keys exist. Timers only announce final rows, so the other results do not depend on them.
type expiring struct {
	*keyed.Operator
	ctx  *verb.Context
	fold *fold
	// deadline is nil without final_at.
	deadline *expiry.Deadline
	// passed is the watermark of the results.
	passed int64
	// ended is a time before which a key with distinct values has ended, or 0.
	ended int64
}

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

// Ahead implements step.Ahead.
func (e *expiring) Ahead(records []record.Record) int { return e.fold.Ahead(records) }

// Advance implements verb.Timed.
func (e *expiring) Advance(w record.Watermark, b *record.Batch) (verb.Progress, error) {
	p, err := e.Operator.Advance(w, b)
	e.passed = e.Passed(p)
	e.fold.horizon.Pass(e.Removable(e.passed))
	return p, err
}

// Barrier implements verb.Operator. The store may drop a key only after its pending row is emitted.
func (e *expiring) Barrier(n record.CheckpointID, b *record.Batch) (more bool, err error) {
	if more, err := e.fold.emitChanged(b); more || err != nil {
		return more, err
	}
	if err := e.fold.horizon.Store(); err != nil {
		return false, err
	}
	return e.Operator.Barrier(n, b)
}

// ExpiresAt implements keyed.Expirer.
func (e *expiring) ExpiresAt(c *keyed.Call, _ uint8) (int64, error) {
	entry, found, err := e.fold.get(c.Group, c.Key)
	if err != nil || !found {
		return record.EndOfTime, err
	}
	use := expiry.ReadUse(entry)
	return e.fold.ttl.LastLive(use.Last, use.Dated()), nil
}

// Record implements keyed.Handler.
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
	c.NoteUse()
	e.fold.horizon.Begin(c)
	entry, err := e.renew(c, at)
	if err != nil {
		return step.Fatal(err)
	}
	if cause := e.add(c, r, entry); cause != nil { // returning it would discard the results of renew
		return step.Fatal(step.Refuse(e.ctx.Reject, r, cause))
	}
	return nil
}

// timeOf returns the time at which a record counts.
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

func (e *expiring) add(c *keyed.Call, r *record.Record, entry []byte) (err error) {
	defer step.Recover(&err)

	result, err := e.fold.add(c.Batch, c.Group, r, entry)
	if result != nil {
		c.Pass(result)
	}
	return err
}

// renew returns the entry to which a record at the given time is added.
func (e *expiring) renew(c *keyed.Call, at int64) ([]byte, error) {
	f := e.fold
	entry, found, err := f.upsert(c.Group, c.Key)
	if err != nil {
		return nil, err
	}

	was := expiry.ReadUse(entry)
	expired := found && f.horizon.Expired(c.Group, was, at)
	if found && !expired && was.Dated() {
		f.horizon.NextUse(c, was, at).Put(entry)
		return entry, nil
	}

	use := f.horizon.FirstUse(c, at)
	switch {
	case !found: // a key that was stored without a timer has left the store unannounced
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

// restart ends the row of an expired key, and returns an empty entry. The row ends at the time of
// its overdue timer, so that the readers see no difference.
func (e *expiring) restart(c *keyed.Call, entry []byte) ([]byte, error) {
	now := c.Time
	c.Time = min(now, max(e.fold.ttl.Removal(expiry.ReadUse(entry).Kept), e.passed))
	err := e.end(c, entry)
	c.Time = now
	return e.fold.emptied(entry), err
}

// end emits the last results of a key. entry is nil if the store no longer has the key.
func (e *expiring) end(c *keyed.Call, entry []byte) error {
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

// Timer implements keyed.Handler.
func (e *expiring) Timer(c *keyed.Call, tag []byte) error {
	if string(tag) == stage.ResendTag {
		return e.resend(c)
	}

	f := e.fold
	if !f.layout.Final { // the timer is from before an edit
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
	if due, err := f.ttl.Due(c, use.Kept); !due {
		return step.Fatal(err)
	}

	if !e.ctx.Timed { // a record behind the estimate must not find the distinct values of the final row
		f.horizon.Pass(f.ttl.Removal(use.Kept) + 1)
	}
	if err := e.end(c, entry); err != nil {
		return step.Fatal(err)
	}
	return step.Fatal(f.table.Delete(c.Group, c.Key))
}
