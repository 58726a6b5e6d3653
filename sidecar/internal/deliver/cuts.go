package deliver

import (
	"maps"
	"slices"
	"sync"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// Kafka does not tell a reader where a transaction ends in the other partitions, and only the job
// knows whether a checkpoint was settled. So the coordinator collects the cuts, announces them after
// each commit, and stores those of a backlog in each manifest.

// A topic keeps at most maxCuts cuts. With many partitions, it keeps as many as have maxCutOffsets
// offsets together, but at least minCuts.
const minCuts, maxCuts, maxCutOffsets = 16, 128, 2048

// CutTracker collects the cuts of an attempt for the coordinator. Any goroutine may use it. A job
// without tables that get whole checkpoints has a nil CutTracker, which does nothing.
type CutTracker struct {
	mu sync.Mutex
	// committed has the cuts as of the last commit. Its values are never changed.
	committed []checkpoint.Cuts
	// unsettled has the topics that a checkpoint has reached unsettled, and prepared has the facts of its
	// manifest. Both forget a checkpoint at its commit.
	unsettled map[record.CheckpointID][]string
	prepared  map[record.CheckpointID]preparedCuts
}

// preparedCuts has the fields of a manifest from which its cuts follow.
type preparedCuts struct {
	written   *checkpoint.Written
	delivered []record.Position
}

// isWhole reports whether the transactions of a sink's table end at settled checkpoints.
func isWhole(s *settings.Settings, sink *topology.SinkNode) bool {
	return s.ExactlyOnce() && topology.DeliversWhole(s.Graph, sink.Topic)
}

// NewCutTracker returns the CutTracker of an attempt. outputs and written describe the topics at its
// start. stored has the cuts of the last checkpoint.
func NewCutTracker(
	s *settings.Settings, outputs []checkpoint.Topic, written *checkpoint.Written, stored []checkpoint.Cuts,
) *CutTracker {
	var all []checkpoint.Cuts
	for _, sink := range s.Graph.ReadingBack() {
		i := slices.IndexFunc(outputs, func(t checkpoint.Topic) bool { return t.Topic == sink.Topic })
		if i >= 0 && isWhole(s, sink) {
			all = append(all, firstCuts(outputs[i], written.Topic(sink.Topic).Ends, stored))
		}
	}
	if all == nil {
		return nil
	}
	return &CutTracker{
		committed: all, unsettled: map[record.CheckpointID][]string{}, prepared: map[record.CheckpointID]preparedCuts{},
	}
}

// firstCuts returns the cuts with which an attempt starts, in a topic that now has the given ends.
// A stored cut is void if the topic was recreated or truncated, or if the job writes more partitions.
func firstCuts(topic checkpoint.Topic, ends []int64, stored []checkpoint.Cuts) checkpoint.Cuts {
	cuts := checkpoint.Cuts{Topic: topic.Topic, TopicID: topic.ID}
	for _, before := range stored {
		if before.Topic == cuts.Topic && before.TopicID == cuts.TopicID {
			isVoid := func(cut []int64) bool { return len(cut) != len(ends) || exceeds(cut, ends) }
			cuts.Ends, cuts.Unsettled = slices.DeleteFunc(slices.Clone(before.Ends), isVoid), before.Unsettled
		}
	}
	return withCheckpoint(cuts, ends, cuts.Unsettled)
}

// withCheckpoint returns cuts after a checkpoint that ends at ends.
func withCheckpoint(cuts checkpoint.Cuts, ends []int64, isUnsettled bool) checkpoint.Cuts {
	isNew := len(cuts.Ends) == 0 || exceeds(ends, cuts.Ends[len(cuts.Ends)-1])
	cuts.Unsettled = isNew && isUnsettled
	if isNew && !isUnsettled {
		cuts.Ends = append(slices.Clip(cuts.Ends), ends)
	}
	return cuts
}

// endIn returns the offset of a cut in a partition. A partition that the job does not write has 0.
func endIn(cut []int64, partition int32) int64 {
	if int(partition) >= len(cut) {
		return 0
	}
	return cut[partition]
}

// exceeds reports whether the cut a lies beyond b in some partition.
func exceeds(a, b []int64) bool {
	for p := range int32(len(a)) {
		if a[p] > endIn(b, p) {
			return true
		}
	}
	return false
}

// Report notes the topics that checkpoint n has reached unsettled in one subtask. Call it before the
// coordinator gets the subtask's report.
func (t *CutTracker) Report(n record.CheckpointID, unsettled []string) {
	if t == nil || len(unsettled) == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unsettled[n] = append(t.unsettled[n], unsettled...)
}

// Complete sets the cuts of a manifest that has its Written and its delivered cursors.
func (t *CutTracker) Complete(m *checkpoint.Manifest) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.prepared[m.Checkpoint] = preparedCuts{m.Written, m.Sinks.Delivered}
	m.Sinks.Cuts = t.at(m.Checkpoint)
}

// Commit notes the commit of checkpoint n.
func (t *CutTracker) Commit(n record.CheckpointID) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.committed = t.at(n)
	maps.DeleteFunc(t.unsettled, func(id record.CheckpointID, _ []string) bool { return id <= n })
	maps.DeleteFunc(t.prepared, func(id record.CheckpointID, _ preparedCuts) bool { return id <= n })
}

// Committed returns the cuts as of the last commit, for Group.SetCuts. The caller must not change them.
func (t *CutTracker) Committed() []checkpoint.Cuts {
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.committed
}

// at returns the cuts as of checkpoint n. The caller holds the lock.
func (t *CutTracker) at(n record.CheckpointID) []checkpoint.Cuts {
	all := slices.Clone(t.committed)
	for _, id := range slices.Sorted(maps.Keys(t.prepared)) {
		if id > n {
			break
		}
		for i, cuts := range all {
			ends := t.prepared[id].written.Topic(cuts.Topic).Ends
			cuts = withCheckpoint(cuts, ends, slices.Contains(t.unsettled[id], cuts.Topic))
			cuts.Ends = thinned(undelivered(cuts, t.prepared[id].delivered))
			all[i] = cuts
		}
	}
	return all
}

// undelivered returns the cuts from the last one that the table has reached. The partitions move
// together, so one of them proves that. The cursor of another may stay behind at a refused record.
func undelivered(cuts checkpoint.Cuts, delivered []record.Position) [][]int64 {
	for i := len(cuts.Ends) - 1; i > 0; i-- {
		hasReached := func(c record.Position) bool {
			end := endIn(cuts.Ends[i], c.Partition)
			return c.Topic == cuts.Topic && c.Offset >= end && end > endIn(cuts.Ends[i-1], c.Partition)
		}
		if slices.ContainsFunc(delivered, hasReached) {
			return cuts.Ends[i:]
		}
	}
	return cuts.Ends
}

// thinned returns cuts within their limit. It leaves out the cut whose neighbors are closest, so that
// the transactions of a long backlog have similar sizes.
func thinned(cuts [][]int64) [][]int64 {
	if len(cuts) <= minCuts || len(cuts) <= min(maxCuts, maxCutOffsets/max(len(cuts[0]), 1)) {
		return cuts
	}
	span := func(i int) int64 { return offsetsBetween(cuts[i-1], cuts[i+1]) }
	best := 1
	for i := 2; i < len(cuts)-1; i++ {
		if span(i) < span(best) {
			best = i
		}
	}
	return slices.Concat(cuts[:best], cuts[best+1:])
}

// offsetsBetween returns the number of offsets from one cut to a later one.
func offsetsBetween(from, to []int64) (n int64) {
	for p := range int32(len(to)) {
		n += max(0, to[p]-endIn(from, p))
	}
	return n
}
