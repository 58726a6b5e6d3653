package expiry

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A verb with a TTL must know when each key has had its last record, and must be woken when the key
// expires. This file does that for verbs whose own entries do not have that time. It stores the
// time in a table of its own, and keeps one timer for each key.

// usedTable has the greatest time of each key's records, as record.AppendTime writes it.
// Use.Written follows in the same form, unless it is 0.
const usedTable, timeSize = "used", 8

var errCorrupt = step.Fatal(errors.New("the time of a key's last record in the state is corrupt"))

func render(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	use, err := readUsed(e.Value)
	if err != nil {
		return verb.Rendered{}, err
	}
	return verb.Rendered{JSON: fmt.Appendf(nil, `{"last_record":%q}`, eventtime.Format(use.Last))}, nil
}

// readUsed decodes a value of usedTable.
func readUsed(stored []byte) (Use, error) {
	switch len(stored) {
	case timeSize:
		return Use{Last: record.ReadTime(stored)}, nil
	case 2 * timeSize:
		return Use{Last: record.ReadTime(stored), Written: record.ReadTime(stored[timeSize:])}, nil
	}
	return Use{}, errCorrupt
}

func appendUsed(dst []byte, u Use) []byte {
	dst = record.AppendTime(dst, u.Last)
	if u.Written > 0 {
		dst = record.AppendTime(dst, u.Written)
	}
	return dst
}

// Keys stores when each key was last used, and keeps a timer for it. The methods of a nil *Keys
// let no key expire. Start and ExpiresAt are the exceptions: they must not be called on nil.
type Keys struct {
	timers Timers
	used   verb.Table
	group  func(*record.Record) record.KeyGroup
	// deadline is nil without final_at.
	deadline *Deadline
	// row and buf are scratch memory.
	row record.Record
	buf []byte
}

// Open returns the keys of an operator whose state embeds KeysState, or nil if ttl is not set.
func Open(ctx *verb.Context, ttl TTL) (keys *Keys, err error) {
	if !ttl.Expires() {
		return nil, nil
	}

	keys = &Keys{group: ctx.Group, deadline: ttl.Deadline(ctx)}
	if keys.timers, err = OpenTimers(ctx, ttl); err != nil {
		return nil, err
	}
	keys.used, err = ctx.Table(usedTable)
	return keys, err
}

// Ahead implements step.Ahead. It prefetches the stored times for the keys of the records.
func (k *Keys) Ahead(records []record.Record) int {
	if k == nil {
		return len(records)
	}
	return k.used.Warm(records, k.group)
}

// TimeOf returns the time at which r starts the TTL of its key. That is its due time. With
// final_at, it is the last millisecond before the time that final_at computes from r; see
// deadline.go. An error is a record error.
func (k *Keys) TimeOf(r *record.Record) (int64, error) {
	if k == nil || k.deadline == nil {
		return r.Due(), nil
	}
	return k.deadline.Last(r)
}

// RenewByChange renews the key of the call for r, a change of a table from the row before to the
// row after. With a TTL, the key counts as used at the time of the call, unless the change only
// makes a row final. With final_at, the time comes from the new row, or else from the old one.
//
// A row for which TimeOf fails is skipped here, so the verb must reject it.
func (k *Keys) RenewByChange(c *keyed.Call, r *record.Record, before, after []byte) error {
	final := change.IsFinal(r.Value)
	if k == nil || k.deadline == nil && final {
		return nil
	}
	if k.deadline == nil {
		_, err := k.Renew(c, c.Time)
		return err
	}
	if final {
		// Without event time, the key's timer would otherwise wait for a record with a later
		// timestamp.
		c.NoteFinal()
	}

	k.row = *r
	for _, k.row.Value = range [...][]byte{after, before} {
		if k.row.Value == nil {
			continue
		}
		if at, rejected := k.TimeOf(&k.row); rejected == nil {
			_, err := k.Renew(c, max(at, c.Time))
			return err
		}
	}
	return nil
}

// Renew stores that the key of the call was used at the given time, and sets the timer of a new
// key. It reports whether a TTL or more has passed since the previous use. The verb must then start
// from empty state, so that its result does not depend on whether the timer has fired yet.
func (k *Keys) Renew(c *keyed.Call, at int64) (expired bool, err error) {
	if k == nil {
		return false, nil
	}

	// With final_at, the time comes from the row and is used as it is. For a TTL, NoteUse tracks
	// the partition whose event times lag most. UsedAt substitutes the wall clock if the record's
	// time is from a clock that an edit has replaced.
	next := Use{Last: min(at, record.MaxTime)}
	if k.deadline == nil {
		c.NoteUse()
		at = c.UsedAt(at)
		next = k.timers.UseBy(c, min(at, record.MaxTime))
	}
	was, found, err := k.lastUse(c)
	if err != nil {
		return false, err
	}
	if !found {
		return false, cmp.Or(k.timers.StartAt(c, at), k.store(c, next))
	}

	// The table keeps the greatest times, so a record that is not later changes nothing there.
	use := was.And(next)
	if err := k.timers.Renew(c, use.Last); err != nil || use.Last == was.Last && use.Written == was.Written {
		return false, err
	}
	// Elapsed is before the record's time if a slower partition may still have a record that renews
	// the key.
	return k.timers.Passed(was, next, c.Elapsed(next.Last)), k.store(c, use)
}

func (k *Keys) store(c *keyed.Call, u Use) error {
	k.buf = appendUsed(k.buf[:0], u)
	return k.used.Put(c.Group, c.Key, k.buf)
}

// Start begins the TTL of a key at the time of the call, unless a record has done so.
func (k *Keys) Start(c *keyed.Call) error {
	_, found, err := k.lastUse(c)
	if err == nil && !found {
		_, err = k.Renew(c, c.Time)
	}
	return err
}

// Due reports, in the call for a timer, whether the key has had no record for the TTL. The key then
// has no further timer until Renew or Recheck is called.
func (k *Keys) Due(c *keyed.Call) (bool, error) {
	if k == nil {
		return false, nil
	}

	use, found, err := k.lastUse(c)
	// A key without a stored time has already outlived its TTL, as when Recheck has set this timer.
	if err != nil || !found {
		return err == nil, err
	}
	if due, err := k.timers.Due(c, use.Last, k.timers.kafkaEnd(use)); !due {
		return false, err
	}
	return true, k.used.Delete(c.Group, c.Key)
}

// ExpiresAt returns the last time at which a record of a stream still finds the state of the call's
// key, or record.EndOfTime if the key has none. A verb uses it to implement keyed.Expirer.
func (k *Keys) ExpiresAt(c *keyed.Call) (int64, error) {
	use, found, err := k.lastUse(c)
	return k.timers.LastLive(use.Last, found), err
}

// FinalAt takes the place of ExpiresAt if the input is a table. A key then outlives its TTL while
// it has rows that can change, and it ends as soon as the last of them becomes final. That can
// happen at any time. For such a key, the result is therefore the millisecond before the time of
// the call, which tells the operator that the key may have just expired, so that the order of its
// records matters. For any other key it is record.EndOfTime. hasRows reports whether the key has
// rows.
func (k *Keys) FinalAt(c *keyed.Call, hasRows func() (bool, error)) (int64, error) {
	if k == nil {
		return record.EndOfTime, nil
	}
	use, found, err := k.lastUse(c)
	// The TTL of the key is still running.
	if err != nil || found && k.timers.Removal(use.Last) >= c.Time {
		return record.EndOfTime, err
	}
	if has, err := hasRows(); !has {
		return record.EndOfTime, err
	}
	return c.Time - 1, nil
}

// Recheck is called when a row of the call's key has become final. If the key has outlived its TTL,
// it has no timer left. Recheck then sets one for the time of the call, at which the verb can check
// whether the key may go.
func (k *Keys) Recheck(c *keyed.Call) error {
	if k == nil {
		return nil
	}
	if _, found, err := k.lastUse(c); err != nil || found {
		return err
	}
	return c.SetTimer(c.Time, nil)
}

func (k *Keys) lastUse(c *keyed.Call) (use Use, found bool, err error) {
	stored, found, err := k.used.Get(c.Group, c.Key)
	if err != nil || !found {
		return Use{}, false, err
	}
	use, err = readUsed(stored)
	return use, err == nil, err
}

// RestoreKey writes the state of Keys for the key of e during a restore. last is the time of its last
// record. The key stays at least until the time of its timer.
func RestoreKey(w keyed.TimerWriter, e verb.Entry, last, timer int64) error {
	e.Table, e.Value = usedTable, record.AppendTime(nil, last)
	if err := w.Keep(e); err != nil {
		return err
	}
	return w.SetAt(timer, e.Key, nil)
}
