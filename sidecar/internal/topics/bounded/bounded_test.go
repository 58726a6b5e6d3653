package bounded

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/task"
)

func TestParse(t *testing.T) {
	now := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"end": "end", "2026-01-31": "2026-01-31T00:00:00Z", "2026-01-31T01:00:00+01:00": "2026-01-31T00:00:00Z",
		"": "", "latest": "", "earliest": "", "-1h": "", "2026-03-02": "", "1969-12-31": "",
	} {
		if got, err := Parse(text, now); got != want || (err == nil) != (want != "") {
			t.Errorf("Parse(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestARunCompletesOnlyAfterItsLastResultIsFlushed(t *testing.T) {
	tracker := NewTracker(&checkpoint.Bound{Until: End, Offsets: 10}, map[string][]int64{"in": {5, 5}}, nil)
	for i, step := range []struct {
		offset, results int64
		settled         bool
		flushed         record.CheckpointID
		want            string
	}{
		{4, 1, true, 0, "reading 0 false"},
		{5, 1, false, 0, "closing 0 false"},
		{5, 2, true, 0, "delivering 3 false"},
		{5, 2, true, 0, "delivering 3 false"},
		{5, 3, true, 3, "delivering 5 false"}, // a wall-clock timer has fired
		{5, 3, true, 3, "delivering 5 false"},
		{5, 3, true, 5, "delivering 5 true"},
		{5, 4, true, 5, "delivering 8 false"},
	} {
		n := record.CheckpointID(i + 1)
		// The first subtask is done, and started beyond its end. Its report comes twice.
		for range 2 {
			tracker.Report(&control.Report{Flushed: n, Report: task.Report{
				Checkpoint: n, Settled: true, Positions: []record.Position{{Source: "in", Offset: 9}},
			}})
		}
		tracker.Report(&control.Report{Flushed: step.flushed, Report: task.Report{
			Checkpoint: n, Subtask: 1, Settled: step.settled, Results: step.results,
			Positions: []record.Position{{Source: "in", Partition: 1, Offset: step.offset}},
		}})
		tracker.Committed(n)
		if p := tracker.Progress(); fmt.Sprint(p.Phase, " ", p.Flush, p.Complete) != step.want {
			t.Errorf("checkpoint %d: %#v, want %s", n, p, step.want)
		}
	}
}
