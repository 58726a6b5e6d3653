package status

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
)

// historyLength is the number of committed checkpoints that the status shows.
const historyLength = 60

// history keeps the phases of the latest checkpoints. The zero value is ready to use.
type history struct {
	mu sync.Mutex
	// open has the checkpoints of one attempt that are not committed yet.
	open    map[record.CheckpointID]jobstatus.PastCheckpoint
	attempt record.Attempt
	// past has the latest committed checkpoints, oldest first.
	past []jobstatus.PastCheckpoint
}

// NotePhase records the duration of a phase of checkpoint n. PhaseTotal completes the checkpoint.
func (t *Tracker) NotePhase(n record.CheckpointID, phase admin.Phase, took time.Duration) {
	t.history.note(t.Attempt(), n, phase, took.Round(time.Microsecond).Seconds())
}

// note records one phase of checkpoint n. PhaseTotal moves the checkpoint from open to past. A new
// attempt drops the open checkpoints of the previous one, whose phases will never be completed.
func (h *history) note(attempt record.Attempt, n record.CheckpointID, phase admin.Phase, seconds float64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.open == nil || h.attempt != attempt {
		h.open, h.attempt = map[record.CheckpointID]jobstatus.PastCheckpoint{}, attempt
	}
	c := h.open[n]
	switch phase {
	case admin.PhaseBarrier:
		c.BarrierSeconds = seconds
	case admin.PhaseManifest:
		c.ManifestSeconds = seconds
	case admin.PhaseCommit:
		c.CommitSeconds = seconds
	case admin.PhaseTotal:
		c.ID, c.Attempt, c.Time, c.TotalSeconds = int64(n), int64(attempt), time.Now(), seconds
		h.past = append(h.past[max(0, len(h.past)+1-historyLength):], c)
		maps.DeleteFunc(h.open, func(id record.CheckpointID, _ jobstatus.PastCheckpoint) bool { return id <= n })
		return
	}
	h.open[n] = c
}

func (h *history) list() []jobstatus.PastCheckpoint {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.past)
}
