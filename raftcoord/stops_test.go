package raftcoord

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/tests/virtual"
)

func TestOnlyAGracefulStopIsAnnounced(t *testing.T) {
	planned, fatal := errors.New("planned"), errors.New("fatal")
	isPlanned := func(cause error) bool { return errors.Is(cause, planned) }
	for name, tc := range map[string]struct {
		isGraceful func(error) bool
		cause      error
		announced  bool
	}{
		"a planned stop":      {isPlanned, planned, true},
		"a fatal error":       {isPlanned, fatal, false},
		"without the setting": {nil, fatal, true},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				c := newCluster(t, 3)
				c.change = func(o *Options) { o.IsGraceful = tc.isGraceful }
				for i := range 3 {
					c.start(id(i), c.addresses[i])
				}
				c.voters(3)
				leader, _ := c.leader()

				stopped := c.other(leader)
				c.instances[stopped].cancelWith(tc.cause)
				c.stop(stopped)
				for other, in := range c.instances {
					if got := in.StoppedGracefully(stopped); got != tc.announced {
						t.Errorf("%s takes the stop for graceful: %t, want %t", other, got, tc.announced)
					}
				}
			})
		})
	}
}

func TestAnExcuseEndsSoonAfterTheReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stops plannedStops
		stops.note("weir-1/a", peer.Hello{Instance: "weir-1", Process: "old"})
		for range 2 { // a further connection must not extend the excuse
			if replaced := stops.meet(peer.Hello{Instance: "weir-1", Process: "new"}); replaced != "old" {
				t.Errorf("the new process replaces %q", replaced)
			}
			if !stops.hasInstance("weir-1") {
				t.Error("a failure of the old process, which Raft has yet to log, is not excused")
			}
			time.Sleep(lateReports / 2)
		}
		if stops.hasInstance("weir-1") {
			t.Error("a crash of the new process is excused")
		}
	})
}
