package verification

import (
	"testing"
	"time"
)

func TestOnlyARunThatGoesBackAsFarEndsAWarning(t *testing.T) {
	var outcomes []Outcome
	for i, run := range []struct {
		// day is that of --since, or 0.
		day, missing int64
		warns        bool
	}{{2, 1, true}, {3, 0, true}, {4, 0, true}, {3, 0, true}, {2, 0, false}, {0, 1, true}, {1, 0, true}, {0, 0, false}} {
		r := &Report{Outputs: []Output{{Kind: Topic, Name: "sales", Appended: true, Missing: run.missing}}}
		if run.day > 0 {
			r.Since = time.Unix(run.day*24*60*60, 0)
		}
		r.Conclude()
		outcomes = Add(outcomes, r)
		if warns := len(StillDiffering(outcomes)) > 0; warns != run.warns {
			t.Errorf("after run %d: got %+v", i, outcomes)
		}
	}
}
