package repair

import (
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/task"
)

func TestInputReachesATopicThroughTheStepsThatHoldIt(t *testing.T) {
	tracker := NewTracker(&checkpoint.Written{Topics: []checkpoint.WrittenTopic{
		{Topic: "held", Ends: []int64{0}}, {Topic: "free", Ends: []int64{0}},
	}}, nil)
	in := func(step int, since record.CheckpointID) task.Delay {
		return task.Delay{Topics: []string{"held"}, Step: step, Since: since}
	}
	for i, c := range []struct {
		delays     []task.Delay
		held, free record.CheckpointID
	}{
		{[]task.Delay{in(2, 1)}, 0, 1},
		{[]task.Delay{in(2, 2), in(2, 1)}, 0, 2},
		{[]task.Delay{in(2, 2)}, 1, 3},
		{[]task.Delay{in(2, 4), in(5, 4)}, 1, 4}, // step 5 may have the input of checkpoint 2
		{[]task.Delay{in(2, 5), in(5, 4)}, 1, 5},
		{[]task.Delay{in(2, 6), in(5, 5)}, 3, 6},
		{[]task.Delay{in(0, 0)}, 3, 7},
		{nil, 3, 7},
		{[]task.Delay{in(2, 7)}, 6, 9},
	} {
		m := &checkpoint.Manifest{Checkpoint: record.CheckpointID(i + 1)}
		tracker.Report(&control.Report{Report: task.Report{Checkpoint: m.Checkpoint, Behind: true, Delays: c.delays}})
		tracker.Complete(m)
		tracker.Committed(m.Checkpoint)
		held, free := m.LastSettledFor("held").Checkpoint, m.LastSettledFor("free").Checkpoint
		if held != c.held || free != c.free || m.LastSettled().Checkpoint != 0 {
			t.Errorf("checkpoint %d: the topics reflect %d and %d, want %d and %d", m.Checkpoint, held, free, c.held, c.free)
		}
	}
}
