package raftcoord

import (
	"errors"
	"testing"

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
				c.instances[stopped].fail(tc.cause)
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
