package upgrade

import (
	"testing"

	"github.com/weirstream/weir/record"
)

func TestInFlightRecordsOfAllSubtasksCount(t *testing.T) {
	files := []record.InFlight{
		{Channels: []record.Channel{{Records: 1}, {Records: 2}}}, {Channels: []record.Channel{{Records: 4}}},
	}
	if got := countInFlight(files); got != 7 {
		t.Errorf("%d records, want 7", got)
	}
}
