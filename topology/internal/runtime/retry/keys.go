// Package retry holds the events of keys that wait for a retry. It does not run the user's code
// itself, so the two verbs "call" and "process" can share it.
//
// A key is held from its first failed try until it has no event left. Meanwhile the operator appends
// all records and wake-ups of the key to the key's list, in the order in which it would have handled
// them. Once the pause is over, the operator works through that list with the events' own times, and
// removes an event only together with its effects. So a checkpoint may be taken at any moment, and
// the results on event time are those of a run without retries.
//
// An event is a record or a wake-up, which is a timer that has become due; see package managed. The
// events are only in the state. The head of each held key, which has its counters and the time of
// its next try, is also in memory.
package retry

import (
	"bytes"
	"container/heap"
	"fmt"

	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/keyretry"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// maxReason limits the length of the stored reason of a retry.
const maxReason = 200

// Key is a held key.
type Key struct {
	// Lent belongs to the operator. It counts the events at the start of the list that the operator has
	// read and is still working on.
	Lent int

	head
	// name is the record key.
	name  []byte
	group record.KeyGroup
	// index is the position in Keys.byHold.
	index int
}

// Len returns the number of waiting events.
func (k *Key) Len() int { return int(k.end - k.first) }

// Tries returns how often the next event of k has failed. k may be nil.
func (k *Key) Tries() int {
	if k == nil {
		return 0
	}
	return int(k.tries)
}

// Keys are the held keys of one operator in one subtask. Errors of the state are marked by step.Fatal.
type Keys struct {
	ctx           *verb.Context
	policy        *Policy
	monitor       *keyretry.Monitor
	heads, events verb.Table
	schedule      *schedule

	// byName and byHold both have all held keys: by record key, and by the time to which each holds
	// the watermark back.
	byName map[string]*Key
	byHold holdHeap
	// changed has the keys whose head differs from the stored one.
	changed map[*Key]bool
	scratch []byte
}

// Open restores the held keys. It returns nil for a nil policy.
func Open(ctx *verb.Context, policy *Policy) (ks *Keys, err error) {
	if policy == nil {
		return nil, nil
	}

	ks = &Keys{ctx: ctx, policy: policy, monitor: ctx.KeyRetries, byName: map[string]*Key{}, changed: map[*Key]bool{}}
	if ks.monitor == nil {
		ks.monitor = &keyretry.Monitor{Clock: ctx.Now}
	}
	ks.monitor.Enabled.Store(true)

	if ks.heads, err = ctx.Table(headTable); err != nil {
		return nil, err
	}
	if ks.events, err = ctx.Table(eventTable); err != nil {
		return nil, err
	}
	if ks.schedule, err = openSchedule(ctx, ks.monitor); err != nil {
		return nil, err
	}
	if err := ks.schedule.takeAll(ks.restore); err != nil {
		return nil, err
	}

	for _, k := range ks.byHold {
		// An edit may have shortened the pauses, and no key waits longer than its new pause.
		if latest := ks.monitor.Now() + policy.pause(k.tries); latest < k.next {
			k.next, ks.changed[k] = latest, true
		}
		if err := ks.schedule.add(k); err != nil {
			return nil, err
		}
	}
	return ks, nil
}

// restore loads the head of a key that the restored schedule names. The schedule may have outdated
// items, so the key may no longer be held, or may have been loaded already.
func (ks *Keys) restore(group record.KeyGroup, name []byte) error {
	stored, found, err := ks.heads.Get(group, name)
	if err != nil || !found || ks.Find(name) != nil {
		return err
	}

	h, err := decodeHead(stored)
	if err == nil {
		ks.add(group, name, h)
	}
	return err
}

func (ks *Keys) add(group record.KeyGroup, name []byte, h head) *Key {
	k := &Key{head: h, name: bytes.Clone(name), group: group}
	ks.byName[string(name)] = k
	heap.Push(&ks.byHold, k)
	ks.count(int64(k.Len()), k.bytes)
	return k
}

// count adds to the monitor's totals of waiting events and bytes, and marks the operator as full
// once a total reaches its limit. There is no limit with ctx.NoRetries, which is set for a run that
// must not block, such as a test or a bounded run.
func (ks *Keys) count(events, size int64) {
	m := ks.monitor
	events, size = m.Events.Add(events), m.Bytes.Add(size)
	m.Keys.Store(int64(len(ks.byName)))
	m.Full.Store(!ks.ctx.NoRetries && (events >= ks.policy.maxEvents || size >= maxBytes))
}

// Find returns nil unless the key is held. ks may be nil.
func (ks *Keys) Find(name []byte) *Key {
	if ks == nil {
		return nil
	}
	return ks.byName[string(name)]
}

// Full reports whether the operator must take no further event. ks may be nil.
func (ks *Keys) Full() bool { return ks != nil && ks.monitor.Full.Load() }

// GiveUp is called when a try of the next event of k has failed. k is nil if the key is not held
// yet. If no further try is allowed, GiveUp counts the event and returns the cause for on_error.
// Otherwise it returns nil. It always does so for a nil k, because a policy has at least one pause.
func (ks *Keys) GiveUp(k *Key, cause error) error {
	if k.Tries() < len(ks.policy.pauses) {
		return nil
	}
	ks.monitor.Exhausted.Add(1)
	return fmt.Errorf("the event has failed %d tries: %w", k.tries+1, cause)
}

// Postpone schedules another try for a failed event of the key of r. at is the time of the event,
// to which the watermark is held back. If the key was not held, the caller must then append the
// event.
func (ks *Keys) Postpone(r *record.Record, at int64, reason string) (*Key, error) {
	k := ks.Find(r.Key)
	if k == nil {
		k = ks.add(ks.ctx.Group(r), r.Key, head{hold: at})
	}

	ks.reach(k, at)
	k.tries++
	k.next = ks.monitor.Now() + ks.policy.pause(k.tries)
	k.reason = clip.Middle(reason, maxReason)
	ks.monitor.Scheduled.Add(1)
	return k, ks.schedule.add(k)
}

// Handled notes that the next event of k has succeeded or gone to on_error. at is the time of that
// event. The event after it starts again with the first pause.
func (ks *Keys) Handled(k *Key, at int64) {
	k.tries, k.reason = 0, ""
	ks.reach(k, at)
}

// reach notes that an event of k with the time at was tried, so that the watermark may advance to
// that time.
func (ks *Keys) reach(k *Key, at int64) {
	k.hold = max(k.hold, at)
	heap.Fix(&ks.byHold, k.index)
	ks.changed[k] = true
}

// Append stores a record or a wake-up after the other events of k.
func (ks *Keys) Append(k *Key, r *record.Record) error {
	ks.scratch = appendEvent(ks.scratch[:0], r, ks.ctx.Sources)
	if err := ks.events.Put(k.group, eventKey(k.name, k.end), ks.scratch); err != nil {
		return step.Fatal(err)
	}

	size := int64(len(k.name) + len(ks.scratch))
	k.end++
	k.bytes += size
	ks.changed[k] = true
	ks.count(1, size)
	return nil
}

// Read returns a copy of the event of k with the index i.
func (ks *Keys) Read(k *Key, i int) (record.Record, error) {
	stored, _, err := ks.events.Get(k.group, eventKey(k.name, k.first+int64(i)))
	if err != nil {
		return record.Record{}, step.Fatal(err)
	}

	r, err := decodeEvent(bytes.Clone(stored), ks.ctx.Sources)
	r.Key, r.Group = k.name, k.group
	return r, err
}

// Pop removes the first event of k. After the last one, the key is no longer held.
func (ks *Keys) Pop(k *Key) error {
	first := eventKey(k.name, k.first)
	stored, _, err := ks.events.Get(k.group, first)
	if err != nil {
		return step.Fatal(err)
	}
	size := min(int64(len(k.name)+len(stored)), k.bytes) // a migration may have changed the size
	if err := ks.events.Delete(k.group, first); err != nil {
		return step.Fatal(err)
	}

	k.first++
	k.bytes -= size
	ks.changed[k] = true
	ks.count(-1, -size)
	if k.Len() > 0 {
		return nil
	}
	return ks.remove(k)
}

// remove ends the hold of a key that has no event left.
func (ks *Keys) remove(k *Key) error {
	delete(ks.byName, string(k.name))
	delete(ks.changed, k)
	delete(ks.schedule.released, k)
	heap.Remove(&ks.byHold, k.index)
	ks.count(0, -k.bytes)
	return step.Fatal(ks.heads.Delete(k.group, k.name))
}

// Next returns a key whose pause is over, or nil. It returns that key again only after Continue or
// Postpone.
func (ks *Keys) Next() (*Key, error) { return ks.schedule.next(ks.Find) }

// Continue gives back a key from Next. It has no effect if the key is postponed or no longer held.
func (ks *Keys) Continue(k *Key) { ks.schedule.resume(k) }

// HoldBack returns w, lowered to the earliest time for which a waiting event may still have a
// result. That result would otherwise be late. It lowers w.Front too, which tells the TTLs
// downstream how far time has got. ks may be nil.
func (ks *Keys) HoldBack(w record.Watermark) record.Watermark {
	if ks != nil && len(ks.byHold) > 0 {
		w.Time = min(w.Time, ks.byHold[0].hold)
		w.Front = w.Front.Pending(w.Time)
	}
	return w
}

// Flush writes the changed heads and the schedule to the state. It must be called before a
// checkpoint takes its snapshot, which would otherwise lack them. ks may be nil.
func (ks *Keys) Flush() error {
	if ks == nil {
		return nil
	}

	for k := range ks.changed {
		ks.scratch = k.appendTo(ks.scratch[:0])
		if err := ks.heads.Put(k.group, k.name, ks.scratch); err != nil {
			return step.Fatal(err)
		}
	}
	clear(ks.changed)
	return ks.schedule.flush()
}
