package repair

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
)

const (
	// maxProducers limits Written.Producers, the Kafka producer IDs by which a repair recognizes the
	// job's own records in a topic. A producer ID lasts for about 32,000 checkpoints, because Kafka
	// replaces it only when its 16-bit epoch is used up.
	maxProducers = 256
	// settledCheckpoints is the number of checkpoints in a row that must find no work left before a
	// pause or a replay is done. One is too few, because it may precede a watermark that one
	// subtask derives from the progress of another.
	settledCheckpoints = 2
)

// Tracker adds up the reports of the subtasks for each checkpoint of an attempt. From them it
// derives how far the outputs are written, and how far a repair has come. Any goroutine may use it.
// A job without transactions has a nil Tracker. Report, Complete and Committed then do nothing, but
// Await and Progress must not be called.
type Tracker struct {
	// ends has the offsets of the cut, by source and partition.
	ends map[string][]int64
	// advanced wakes Await when a checkpoint of a repair is committed.
	advanced chan struct{}
	mu       struct {
		sync.Mutex
		committed summary
		// open has the reports for the checkpoints that are not committed yet.
		open map[record.CheckpointID]*reports
		// effects has, by topic, what the repair's tombstones have done to a database; see
		// tombstones.go. The map is replaced, and never changed.
		effects map[string]tombstoneEffect
		// caughtUp is true once the corrections need no further input; see catch_up.go.
		caughtUp bool
	}
}

// reports holds the reports of all subtasks for one checkpoint.
type reports struct {
	bySubtask map[int]*control.Report
	// effects and caughtUp are the Tracker's at the first report, so that the checkpoint's summary does
	// not change between its manifest and its commit.
	effects  map[string]tombstoneEffect
	caughtUp bool
}

// summary describes the job at a checkpoint. Its values are never changed.
type summary struct {
	written *checkpoint.Written
	repair  *checkpoint.Repair
	// read has the input positions.
	read []record.Position
	// settled counts the last checkpoints that had no work left.
	settled int
	// pending has, by topic, the input whose results may not all have reached it; see settled.go.
	// Each list begins with its oldest checkpoint.
	pending map[string][]pendingInput
}

// NewTracker returns the Tracker of an attempt that starts with the outputs w and the repair r. It
// returns nil if w is nil. r may be nil.
func NewTracker(w *checkpoint.Written, r *checkpoint.Repair) *Tracker {
	if w == nil {
		return nil
	}

	t := &Tracker{advanced: make(chan struct{}, 1)}
	if r != nil {
		t.ends = Ends(r.Cut)
	}
	t.mu.committed = summary{written: w, repair: r}
	t.mu.open = map[record.CheckpointID]*reports{}
	return t
}

// Report notes the report of a subtask, if it acknowledges a checkpoint. Call it before passing the
// report to the coordinator, which may then finish the checkpoint and call Complete at once.
func (t *Tracker) Report(r *control.Report) {
	if t == nil || !r.Acknowledges() {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.open[r.Checkpoint] == nil {
		t.mu.open[r.Checkpoint] = &reports{map[int]*control.Report{}, t.mu.effects, t.mu.caughtUp}
	}
	t.mu.open[r.Checkpoint].bySubtask[r.Subtask] = r
}

// Complete sets Written and Repair in a manifest for which all subtasks have reported.
func (t *Tracker) Complete(m *checkpoint.Manifest) {
	if t == nil {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.at(m.Checkpoint)
	m.Written, m.Repair = s.written, s.repair
	if s.repair.CatchesUp() { // the settled results have reached only the correctors
		m.Written = new(*s.written)
		m.Written.Settled, m.Written.SettledTopics = checkpoint.Settled{}, nil
	}
}

// Committed notes the commit of checkpoint n.
func (t *Tracker) Committed(n record.CheckpointID) {
	if t == nil {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.committed = t.at(n)
	maps.DeleteFunc(t.mu.open, func(id record.CheckpointID, _ *reports) bool { return id <= n })
	if t.mu.committed.repair != nil && len(t.advanced) == 0 {
		t.advanced <- struct{}{}
	}
}

// minLook is the least time that Await takes. It limits the rate of the checkpoints that its caller
// requests.
const minLook = 50 * time.Millisecond

// Await returns when a checkpoint of a repair is committed, or after the timeout. One goroutine may call it.
func (t *Tracker) Await(ctx context.Context, timeout time.Duration) error {
	select {
	case <-t.advanced:
	case <-time.After(timeout - minLook):
	case <-ctx.Done():
	}
	return sleep.For(ctx, minLook)
}

// Progress returns the repair as of the last commit, or nil.
func (t *Tracker) Progress() *checkpoint.Repair { return t.committed().repair }

func (t *Tracker) committed() summary {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.committed
}

// at returns the summary of checkpoint n. It starts from the last committed summary, and applies
// the reports of each later checkpoint up to n. The caller holds the lock.
func (t *Tracker) at(n record.CheckpointID) summary {
	s := t.mu.committed
	for _, id := range slices.Sorted(maps.Keys(t.mu.open)) {
		if id > n {
			break
		}
		// extend and advance replace s.written and s.repair by copies. They must come first, because
		// countLate and noteSettled change those in place.
		s.written = t.mu.open[id].extend(*s.written)
		if s.repair != nil {
			s.advance(t.mu.open[id], t.ends)
		}
		s.countLate(t.mu.open[id])
		s.noteSettled(id, t.mu.open[id])
	}
	return s
}

// extend returns a copy of w with the writes of the checkpoint: the new end offsets of the sinks'
// topics, and the producer ID that wrote them. Other topics have no end offsets, and are skipped.
func (all *reports) extend(w checkpoint.Written) *checkpoint.Written {
	w.Topics = slices.Clone(w.Topics)
	for i := range w.Topics {
		w.Topics[i].Ends = slices.Clone(w.Topics[i].Ends)
	}
	w.Appended = slices.Clone(w.Appended)
	for i := range w.Appended {
		w.Appended[i].Ends = slices.Clone(w.Appended[i].Ends)
	}

	for _, r := range all.bySubtask {
		for _, last := range r.Written {
			ends := w.Topic(last.Topic).Ends
			if appended := w.AppendedTo(last.Topic); appended != nil {
				ends = appended.Ends
			}
			if int(last.Partition) >= len(ends) {
				continue
			}
			ends[last.Partition] = last.Offset + 1
			if id := r.Identity.ProducerID; !slices.Contains(w.Producers, id) {
				w.Producers = append(slices.Clip(w.Producers), id)
			}
		}
	}
	w.Producers = w.Producers[max(len(w.Producers)-maxProducers, 0):]
	return &w
}

// advance updates the repair with the reports of one checkpoint. ends has the offsets of the cut.
//
// The corrections are done when every topic is finished, unless a tombstone may have deleted the
// wrong row in a database, so that all rows must be written again (tombstones.go).
//
// A pause or a replay is done when all sources have reached the cut, and
// settledCheckpoints checkpoints in a row have found no work left.
func (s *summary) advance(all *reports, ends map[string][]int64) {
	r := *s.repair
	s.repair = &r

	finished := true
	r.Outputs = slices.Clone(r.Outputs)
	for i := range r.Outputs {
		r.Outputs[i].Tally = all.tally(r.Outputs[i].Topic)
		finished = finished && r.Outputs[i].Finished()
	}
	if r.CatchesUp() {
		if all.caughtUp {
			r.CatchUp = checkpoint.CaughtUp
		}
		return
	}
	if r.In(checkpoint.Correcting) {
		harmless := judgeTombstones(r.Outputs, all.effects)
		r.Done = finished && harmless
		return
	}

	r.Remaining = all.remaining(ends)
	if r.Remaining > 0 {
		return
	}
	s.settled++
	for _, report := range all.bySubtask {
		if !report.Settled {
			s.settled = 0
		}
	}
	r.Done = r.Done || s.settled >= settledCheckpoints
}

func (all *reports) tally(topic string) (sum checkpoint.Tally) {
	for _, r := range all.bySubtask {
		sum.Add(r.Tallies[topic])
	}
	return sum
}

// remaining returns the number of input offsets that the subtasks have yet to read before ends.
func (all *reports) remaining(ends map[string][]int64) (offsets int64) {
	for _, list := range ends {
		for _, end := range list {
			offsets += end
		}
	}
	for _, r := range all.bySubtask {
		for _, p := range r.Positions {
			if list := ends[p.Source]; int(p.Partition) < len(list) {
				offsets -= min(p.Offset, list[p.Partition])
			}
		}
	}
	return offsets
}
