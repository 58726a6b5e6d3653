// Package verifying has what weir verify and the operators of its replay tell each other.
//
// The replay runs later than the job, so it cannot go by the wall clock to find out what the job has
// done by the compared checkpoint. That checkpoint tells instead: a delayed record has left unless it
// is in the state. The records of a key group leave in the order of their times, so the first time
// in each key group describes all that are held.
package verifying

import (
	"sync/atomic"

	"github.com/weirstream/weir/record"
)

// ByOperator has an entry for each operator of the replay. It is nil in any other run.
type ByOperator map[string]*Operator

// Operator belongs to one operator, whose subtasks share it.
type Operator struct {
	// groups is the job's number of key groups. held has the first time in each that holds a record.
	groups     int
	held       map[record.KeyGroup]int64
	usedTimers atomic.Bool
}

// New returns the entry of an operator in a job with the given number of key groups.
func New(groups int) *Operator { return &Operator{groups: groups, held: map[record.KeyGroup]int64{}} }

// AddHeld notes that the job holds a record until a time. Call it only before the replay.
func (o *Operator) AddHeld(key []byte, until int64) {
	o.held[record.GroupOf(key, o.groups)] = min(until, o.HeldFrom(key))
}

// HeldFrom returns the time from which the job still holds the delayed records of a key. It returns
// record.EndOfTime if the job holds none, or if o is nil.
func (o *Operator) HeldFrom(key []byte) int64 {
	if o == nil {
		return record.EndOfTime
	}
	if first, found := o.held[record.GroupOf(key, o.groups)]; found {
		return first
	}
	return record.EndOfTime
}

// NoteTimer notes that a function has set, canceled or got a timer on the wall clock. o may be nil.
func (o *Operator) NoteTimer() {
	if o != nil {
		o.usedTimers.Store(true)
	}
}

// UsedTimers reports whether NoteTimer was called. o may be nil.
func (o *Operator) UsedTimers() bool { return o != nil && o.usedTimers.Load() }
