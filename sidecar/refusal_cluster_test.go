package sidecar_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// A majority can refuse the start and exit before the other instances have connected to the
// coordinator. Those would never learn why, and would advise to recover the cluster.
func TestARefusedStartEndsTheInstancesThatStillConnect(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 5, 5)
		g.startAll()
		g.role(jobstatus.RoleCoordinator)
		for _, m := range g.members {
			m.ready()
		}
		for _, m := range g.members {
			m.crash()
			m.settings.State.Dir = t.TempDir()
		}
		if err := os.RemoveAll(g.settings.Checkpoint.Store.Dir); err != nil {
			t.Fatal(err)
		}

		// Two instances answer Raft's heartbeats, but cannot dial for ten seconds.
		wall := virtual.NewFirewall(virtual.NewProcess(t), 1)
		defer wall.Close()
		wall.Reject(g.members[0].settings.Cluster.Peers...)
		time.AfterFunc(10*time.Second, wall.Heal)
		for _, m := range g.members[3:] {
			m.settings.Cluster.Network = wall
		}

		g.startAll()
		for _, m := range g.members {
			select {
			case err := <-m.done:
				m.job = nil
				if err == nil || !strings.Contains(err.Error(), "--accept=lost-state") {
					t.Errorf("%s has ended with %v", m.settings.Instance, err)
				}
			case <-time.After(10 * time.Minute):
				t.Fatalf("%s keeps running", m.settings.Instance)
			}
		}
	})
}
