package upgrade

import (
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
)

func TestOnlyTheVersionOfTheWayBackAllowsInFlightRecords(t *testing.T) {
	const newest = checkpoint.InFlightSavepointVersion
	for _, c := range []struct {
		members          []string
		savepointVersion int
		want             bool
	}{
		{[]string{"a/r/v2", "b/r/v2"}, newest, true},
		{[]string{"a/r/v2", "b/r/v2"}, 0, false},
		{[]string{"a/r/v3", "b/r/v1"}, newest, false},
		{[]string{"a/r/v3", "b/r/"}, newest, false},
	} {
		s := clusterOf(1, c.members...)
		s.Version, s.SavepointVersion = s.Members[0].Version, c.savepointVersion
		u := &Upgrade{To: checkpoint.Release{Revision: "r", Version: "v3"}}
		u.startFrom(s.Members)
		if got := restoresInFlight(u.From, &s); got != c.want {
			t.Errorf("%v, of which a reads format %d: in-flight records allowed for %s: %v",
				c.members, c.savepointVersion, u.From, got)
		}
	}
}

func TestAFollowerReportsItsOwnSavepointFormat(t *testing.T) {
	coordinator := jobstatus.Status{Identity: jobstatus.Identity{Version: "v1"}}
	follower := jobstatus.Status{
		Identity: jobstatus.Identity{Version: "v2"}, SavepointVersion: checkpoint.InFlightSavepointVersion,
	}
	s := follower.Within(&coordinator)
	if !restoresInFlight(checkpoint.Release{Revision: "r", Version: "v2"}, &s) {
		t.Errorf("version %s reports format %d", s.Version, s.SavepointVersion)
	}
}

func TestInFlightRecordsOfAllSubtasksCount(t *testing.T) {
	files := []record.InFlight{
		{Channels: []record.Channel{{Records: 1}, {Records: 2}}}, {Channels: []record.Channel{{Records: 4}}},
	}
	if got := countInFlight(files); got != 7 {
		t.Errorf("%d records, want 7", got)
	}
}
