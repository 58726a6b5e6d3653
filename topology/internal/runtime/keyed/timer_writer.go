package keyed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/verb"
)

// TimerWriter builds the stored entries of an operator's queue (QueueTable) without a running
// Operator, so that a restore after an edit can add timers. It passes the entries to emit.
type TimerWriter struct{ queue *queue.Writer }

// NewTimerWriter returns a TimerWriter for a number of key groups.
func NewTimerWriter(groups int, emit func(verb.Entry) error) TimerWriter {
	return TimerWriter{queue.NewWriter(queueTable, groups, emit)}
}

// Set sets a timer at record.Beginning. In an operator that is not Ordered, such timers fire as
// soon as the job starts. Until all have fired, the watermark that the operator sends downstream
// has the flag Loading, as for a table whose initial rows are incomplete.
func (w TimerWriter) Set(key, tag []byte) error { return w.SetAt(record.Beginning, key, tag) }

// SetFirst sets a timer with an empty tag, which fires before the held records of its key.
func (w TimerWriter) SetFirst(key []byte) error {
	return w.queue.Push(record.Beginning, key, []byte(firstOrder))
}

// SetAt sets a timer for a time.
func (w TimerWriter) SetAt(at int64, key, tag []byte) error {
	return w.queue.Push(at, key, append([]byte{timerClass}, tag...))
}

// Keep copies the records and the timers in e to the new queue, if e is an entry of a stored queue.
// It emits an entry of any other table unchanged.
func (w TimerWriter) Keep(e verb.Entry) error { return w.queue.Keep(e) }

// Finish emits the remaining entries.
func (w TimerWriter) Finish() error { return w.queue.Finish() }
