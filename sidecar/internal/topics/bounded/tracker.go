package bounded

import (
	"sync"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
)

// Progress is what the committed checkpoints of an attempt say about its run.
type Progress struct {
	jobstatus.Bounded
	// Flush is the checkpoint up to which the results must be flushed: delivered from the sinks'
	// topics to their external destinations, such as a database. It is 0 until all input is read
	// and processed.
	Flush record.CheckpointID
	// Complete is true if the last checkpoint leaves nothing to compute or to deliver.
	Complete bool
}

// Tracker follows the checkpoints of one attempt. Any goroutine may use it. The nil Tracker belongs
// to a job without a bound, and never completes.
type Tracker struct {
	// ends has the end offset of each partition, by source.
	ends map[string][]int64
	// total is the sum of ends.
	total int64
	mu    struct {
		sync.Mutex
		// open has a summary for each checkpoint that has reports, and is not committed yet.
		open map[record.CheckpointID]*summary
		// results counts the results up to the checkpoint progress.Flush.
		results  int64
		progress Progress
	}
}

// summary combines the reports of all subtasks for one checkpoint.
type summary struct {
	// subtasks has the subtasks that have reported, so that none counts twice.
	subtasks map[int]bool
	// settled is true if no subtask has unfinished work.
	settled bool
	// reached is the sum of the positions, each limited to its end. results counts the records that
	// the subtasks have written in this attempt.
	reached, results int64
	// flushed is the latest checkpoint for which all subtasks have reported a flush, or 0.
	flushed record.CheckpointID
}

// NewTracker returns the tracker of an attempt that starts at the given positions. It returns nil if
// b is nil. ends is the result of Ends.
func NewTracker(b *checkpoint.Bound, ends map[string][]int64, start []record.Position) *Tracker {
	if b == nil {
		return nil
	}
	t := &Tracker{ends: ends}
	for _, offsets := range ends {
		for _, end := range offsets {
			t.total += end
		}
	}
	t.mu.open = map[record.CheckpointID]*summary{}
	t.mu.progress.Bounded = jobstatus.Bounded{
		Until: b.Until, Phase: "reading", Offsets: b.Offsets, Remaining: min(b.Offsets, t.total-t.reached(start)),
	}
	return t
}

func (t *Tracker) reached(positions []record.Position) (sum int64) {
	for _, p := range positions {
		if ends := t.ends[p.Source]; int(p.Partition) < len(ends) {
			sum += min(p.Offset, ends[p.Partition])
		}
	}
	return sum
}

// Report adds a subtask's acknowledgement of a checkpoint to the summary of that checkpoint. Call
// it before the coordinator handles the report, because Committed needs the complete summary.
func (t *Tracker) Report(r *control.Report) {
	if t == nil || !r.Acknowledges() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.mu.open[r.Checkpoint]
	if s == nil {
		s = &summary{subtasks: map[int]bool{}, settled: true, flushed: r.Flushed}
		t.mu.open[r.Checkpoint] = s
	}
	if s.subtasks[r.Subtask] {
		return
	}
	s.subtasks[r.Subtask] = true
	s.settled, s.flushed = s.settled && r.Settled, min(s.flushed, r.Flushed)
	s.reached += t.reached(r.Positions)
	s.results += r.Results
}

// Committed updates the progress with checkpoint n, for which all subtasks have reported. Once all
// input is read and no subtask has work left, the destinations must flush the results up to n. A
// later checkpoint with new results asks for another flush. A checkpoint without new results
// completes the run if all subtasks have reported the flush.
func (t *Tracker) Committed(n record.CheckpointID) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s, p := t.mu.open[n], &t.mu.progress
	delete(t.mu.open, n)
	p.Remaining, p.Complete = t.total-s.reached, false
	switch {
	case p.Remaining > 0:
		p.Phase = "reading"
	case !s.settled:
		p.Phase = "closing"
	case p.Flush == 0 || s.results != t.mu.results:
		p.Phase, p.Flush, t.mu.results = "delivering", n, s.results
	default:
		p.Phase, p.Complete = "delivering", s.flushed >= p.Flush
	}
}

// Progress returns the progress as of the last call of Committed.
func (t *Tracker) Progress() Progress {
	if t == nil {
		return Progress{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.progress
}
