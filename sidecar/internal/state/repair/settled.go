package repair

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

// noteSettled updates checkpoint.Written.Settled with the reports of checkpoint n.
func (s *summary) noteSettled(n record.CheckpointID, all *reports) {
	if s.repair != nil { // the topics do not follow the positions
		s.written.Settled = checkpoint.Settled{}
		return
	}

	var positions []record.Position
	for _, subtask := range slices.Sorted(maps.Keys(all.bySubtask)) {
		if all.bySubtask[subtask].Behind {
			return
		}
		positions = append(positions, all.bySubtask[subtask].Positions...)
	}
	s.written.Settled = checkpoint.Settled{Checkpoint: n, Positions: positions}
}
