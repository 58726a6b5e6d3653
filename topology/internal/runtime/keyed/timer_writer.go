package keyed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/verb"
)

// TimerWriter sets timers during a restore that drops the stored QueueTable. In an operator that is
// not Ordered, they fire at the start. Its watermark reports Loading until they all have.
type TimerWriter struct{ queue *queue.Writer }

// NewTimerWriter returns a TimerWriter for a number of key groups.
func NewTimerWriter(groups int, emit func(verb.Entry) error) TimerWriter {
	return TimerWriter{queue.NewWriter(queueTable, groups, emit)}
}

// Set sets a timer.
func (w TimerWriter) Set(key, tag []byte) error {
	return w.queue.Push(record.Beginning, key, append([]byte{timerClass}, tag...))
}

// Finish emits the remaining entries.
func (w TimerWriter) Finish() error { return w.queue.Finish() }
