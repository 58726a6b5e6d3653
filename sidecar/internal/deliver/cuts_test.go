package deliver

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

func trackerFrom(first checkpoint.Cuts) *CutTracker {
	return &CutTracker{
		committed: []checkpoint.Cuts{first},
		unsettled: map[record.CheckpointID][]string{}, prepared: map[record.CheckpointID]preparedCuts{},
	}
}

// prepare completes the manifest of checkpoint n. The table has partition 1 up to the offset delivered,
// and nothing of partition 0.
func prepare(tracker *CutTracker, n record.CheckpointID, delivered int64, ends ...int64) checkpoint.Cuts {
	m := &checkpoint.Manifest{
		Checkpoint: n, Written: &checkpoint.Written{Topics: []checkpoint.WrittenTopic{{Topic: "out", Ends: ends}}},
	}
	m.Sinks.Delivered = []record.Position{{Topic: "out"}, {Topic: "out", Partition: 1, Offset: delivered}}
	tracker.Complete(m)
	return m.Sinks.Cuts[0]
}

func wantCuts(t *testing.T, got checkpoint.Cuts, want string) {
	t.Helper()
	if text := fmt.Sprint(got.Ends, got.Unsettled); text != want {
		t.Errorf("the cuts are %s, want %s", text, want)
	}
}

func TestOnlySettledAndCommittedCheckpointsAreCuts(t *testing.T) {
	tracker := trackerFrom(firstCuts(checkpoint.Topic{Topic: "out"}, []int64{0, 0}, nil))
	tracker.Report(1, []string{"other"})
	tracker.Report(2, []string{"out"})
	wantCuts(t, prepare(tracker, 1, 0, 2, 3), "[[0 0] [2 3]] false")
	wantCuts(t, prepare(tracker, 2, 0, 5, 3), "[[0 0] [2 3]] true")
	wantCuts(t, tracker.Committed()[0], "[[0 0]] false")
	tracker.Commit(1)
	wantCuts(t, tracker.Committed()[0], "[[0 0] [2 3]] false")
	tracker.Commit(2)

	// This checkpoint writes nothing, but shows that nothing is missing. The table has the first one.
	wantCuts(t, prepare(tracker, 3, 4, 5, 3), "[[2 3] [5 3]] false")
}

func TestAnAttemptContinuesTheCutsThatStillHold(t *testing.T) {
	stored := []checkpoint.Cuts{{Topic: "out", Ends: [][]int64{{1, 1}, {4, 2}}}}
	topic := checkpoint.Topic{Topic: "out"}
	wantCuts(t, firstCuts(topic, []int64{5, 3}, stored), "[[1 1] [4 2] [5 3]] false")
	wantCuts(t, firstCuts(topic, []int64{3, 3}, stored), "[[1 1] [3 3]] false")
	wantCuts(t, firstCuts(topic, []int64{5, 3, 0, 0}, stored), "[[5 3 0 0]] false")
	wantCuts(t, firstCuts(checkpoint.Topic{Topic: "out", ID: record.TopicID{1}}, []int64{5, 3}, stored), "[[5 3]] false")
	stored[0].Unsettled = true
	wantCuts(t, firstCuts(topic, []int64{9, 3}, stored), "[[1 1] [4 2]] true")
}

func TestTheCutsOfALongBacklogAreBoundedAndEven(t *testing.T) {
	const checkpoints = 20 * maxCuts
	tracker := trackerFrom(firstCuts(checkpoint.Topic{Topic: "out"}, []int64{0, 0}, nil))
	for n := range int64(checkpoints) {
		prepare(tracker, record.CheckpointID(n+1), 0, n+1, 0)
		tracker.Commit(record.CheckpointID(n + 1))
	}

	cuts := tracker.Committed()[0].Ends
	if len(cuts) != maxCuts || cuts[maxCuts-1][0] != checkpoints {
		t.Fatalf("the cuts are %v", cuts)
	}
	for i := 1; i < len(cuts); i++ {
		if gap := offsetsBetween(cuts[i-1], cuts[i]); gap > 2*checkpoints/maxCuts {
			t.Errorf("%d offsets precede the cut %v", gap, cuts[i])
		}
	}
}
