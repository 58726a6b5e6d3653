package advice

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/virtual/process"
)

// on returns a command line for the machine of an instance.
func on(instance int, line string) string {
	return strings.Replace(line, "job.sql", fmt.Sprintf("weir-%d.sql", instance), 1)
}

// beginCluster is begin for the instances weir-0 to weir-2. The last one is u.job, and has job.sql.
func (u *user) beginCluster() (others [2]*process.Process) {
	peers := []string{ports.Free(u.t), ports.Free(u.t), ports.Free(u.t)}
	u.set("parallelism", "1")
	u.set("cluster.peers", strings.Join(peers, ","))
	for n, peer := range peers {
		name := fmt.Sprint("weir-", n)
		u.set("instance", name)
		u.set("http.listen", ports.Free(u.t))
		u.set("state.dir", filepath.Join(u.dir, name, "state"))
		u.set("cluster.dir", filepath.Join(u.dir, name, "raft"))
		u.set("cluster.id", name)
		u.set("cluster.listen", peer)
		u.set("cluster.advertise", peer)
		u.save(on(n, "job.sql"))
	}
	for n := range others {
		others[n] = u.start(on(n, runJob))
	}
	u.begin()
	u.awaitVoters(3)
	return others
}

func (u *user) awaitVoters(n int) {
	u.t.Helper()
	u.awaitOutput("weir cluster status job.sql", fmt.Sprintf("voters %d,", n))
	u.awaitStatus("is healthy")
}

func TestALostMember(t *testing.T) {
	follow(t, "A cluster member is lost", func(u *user, entry text) {
		lost := u.beginCluster()[1]
		lose := func() {
			lost.Kill()
			must(u.t, os.RemoveAll("weir-1"))
			u.awaitStatus("has no connection to 1 instance: weir-1")
			u.finish()
		}

		lose()
		entry.says("start it with the same `cluster.id`. An empty disk is fine.")
		lost = u.start(on(1, runJob))
		u.finishHealthy()

		lose()
		var leader int
		_, err := fmt.Sscan(u.run(entry.code("weir cluster status")).find(`leader\s+weir-(\d)`), &leader)
		must(u.t, err)
		u.run(on(leader, entry.code("weir cluster remove")))
		u.awaitVoters(2)
		u.finish()
	})
}

func TestALostMajority(t *testing.T) {
	follow(t, "The cluster has lost its majority", func(u *user, entry text) {
		for _, lost := range u.beginCluster() {
			lost.Kill()
		}
		u.order("ann", 1)
		u.awaitStatus("weir cluster recover")

		entry.says("stop the remaining ones")
		u.stop()
		steps := u.run(u.refused(entry.code("weir cluster recover")).override())
		u.job = u.start(steps.find(`(?m)^ +(weir run .*)`))
		u.finish()

		steps.says("empty its cluster.dir and start it")
		for n := range 2 {
			must(u.t, os.RemoveAll(fmt.Sprintf("weir-%d/raft", n)))
			u.start(on(n, runJob))
		}
		u.awaitVoters(3)
		u.finish()
	})
}
