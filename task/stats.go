package task

import (
	"sync/atomic"

	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/internal/report/keyretry"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/task/internal/sourceclock"
)

// Stats are counters of one subtask since its start. They may be read by any goroutine.
type Stats struct {
	RecordsIn, RecordsOut atomic.Int64
	// Dropped and DeadLetters count records that an operator could not process, by what became of them.
	Dropped, DeadLetters atomic.Int64
	// detail is behind a pointer because a slice field would keep Stats from being compared with
	// ==.
	*detail
}

type detail struct {
	// Steps has an entry for each step of the plan.
	Steps []StepStats
	// Notices counts the records that were late, dropped, unmatched or cut, by cause.
	Notices notice.Registry
	clock   *sourceclock.Clock
}

// StepStats describes one step in one subtask.
type StepStats struct {
	RecordsIn, RecordsOut atomic.Int64
	// Fused counts the records that took a fast path which starts at this step, and does the work
	// of several steps at once (package fuse).
	Fused atomic.Int64
	// Rejected counts the records that went to on_error.
	Rejected atomic.Int64
	// Late counts the records that went to on_late.
	Late atomic.Int64
	// Watermark is the time up to which a timed step has emitted its results, or record.NoTime.
	Watermark atomic.Int64
	// Buffered is the size in bytes of the records and timers that wait in a timed step.
	Buffered atomic.Int64
	// WaitingForTTL counts the records that wait only because a TTL needs them in the order of
	// time.
	WaitingForTTL atomic.Int64
	// Waiting is the number of records and timers that an asynchronous or a paused step has not finished.
	Waiting atomic.Int64
	// Backfilling is true while the step sends the stored rows of its table again, for operators or
	// sinks that an edit has added or changed. BackfillKeys is the number of keys that it has yet
	// to scan.
	Backfilling  atomic.Bool
	BackfillKeys atomic.Int64
	// Service is nil unless the step calls a service.
	Service *service.Stats
	// Retries is nil unless the step can ask for a retry.
	Retries *service.Stats
	// KeyRetries describes the keys that wait for a retry in the state of the step.
	KeyRetries *keyretry.Monitor
}

// The clocks of sources and of their partitions.
type (
	// SourceStatus describes a source with event time, or a table, in one subtask.
	SourceStatus = sourceclock.SourceStatus
)

// BehindBounds returns the upper bounds of the buckets of SourceStatus.Behind, in milliseconds.
func BehindBounds() []int64 {
	bounds := sourceclock.BehindBounds()
	return bounds[:]
}

// Sources returns the status of each source that has event time or is a table. The status may be
// slightly out of date.
func (s *Stats) Sources() []SourceStatus {
	if s.detail == nil || s.clock == nil {
		return nil
	}
	return s.clock.Status()
}

// Stats returns the subtask's counters.
func (s *Subtask) Stats() *Stats { return &s.stats }
