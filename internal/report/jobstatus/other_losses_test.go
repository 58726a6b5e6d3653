package jobstatus

import "testing"

func TestTheVerdictCountsTheOtherStepsWithLosses(t *testing.T) {
	s := &Status{Recent: &Recent{Records: []RecordCount{
		{Node: "a", Cause: causeRejected, Count: 135},
		{Node: "b", Cause: causeRejected, Count: 91},
		{Node: "b", Cause: causeRemoved, Count: 1},
	}}}

	const want = "Results are incomplete: sink a rejected 135 records. Records are also missing at 1 other step."
	if got := droppedRecords(s).Text; got != want {
		t.Errorf("got %q", got)
	}
}
