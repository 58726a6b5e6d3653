package sim

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/virtual"
)

// pauseAfter returns how long the results of new records wait after a fault.
func (f *fleet) pauseAfter(what string, fault func()) time.Duration {
	began := time.Now()
	fault()
	f.produce(partitions)
	f.catchUp()
	pause := time.Since(began)
	f.t.Logf("%s: results waited for %v", what, pause)
	return pause
}

func TestAnEditTakesOverFromTheVoters(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFleet(t)
		for range 5 {
			f.add()
		}
		f.settle()

		f.template.Graph = f.pipeline("edited")
		edited, err := sidecar.Revision(f.template)
		if err != nil {
			t.Fatal(err)
		}
		for range fleetSize - 5 {
			f.add()
		}
		f.await("the edited pipeline on all its pods", func() error {
			if s := f.instances[0].running.Status(); s.Revision != edited || workers(s) != fleetSize-5 {
				return fmt.Errorf("%d pods run revision %s", workers(s), s.Revision)
			}
			return nil
		})
		if n := len(f.voters()); n != 5 {
			t.Errorf("%d pods vote", n)
		}
		for _, pod := range slices.Clone(f.instances[:5]) {
			f.delete(pod)
		}
		f.pass(time.Second)
		f.settle()
		f.end()
	})
}

// The edit adds state, so the former pipeline cannot continue the job. Its pods are a majority of
// cluster.expect, and have all votes but the coordinator's.
func TestAFormerPipelineThatIsElectedMidRollHandsOver(t *testing.T) {
	testrun.Slow(t)
	virtual.Test(t, func(t *testing.T) {
		const old = fleetSize/2 + 1
		f := newFleet(t)
		for range old {
			f.add()
		}
		f.settle()

		spec := f.spec("copies")
		again, sink := spec.Operators[0], spec.Sinks[0]
		again.Name = "again"
		sink.Name, sink.Topic, sink.From = "more", f.broker.Endpoint.CreateTopic("more", 1), []string{again.Name}
		spec.Operators, spec.Sinks = append(spec.Operators, again), append(spec.Sinks, sink)
		f.template.Graph = f.compile(spec)
		for range old + 1 {
			f.add()
		}
		f.await("the takeover", func() error {
			if s := f.instances[old].running.Status(); workers(s) != old+1 {
				return fmt.Errorf("%d pods work", workers(s))
			}
			return nil
		})
		f.passBusily(2 * time.Second)

		if pause := f.pauseAfter("a killed coordinator", func() { f.kill(f.coordinator()) }); pause > 2*time.Second {
			t.Errorf("results have waited for %v", pause)
		}
		f.add()
		f.passBusily(15 * time.Second)

		// The next old coordinator hears from no edited pod for longer than cluster.wait.
		resume := f.silence(f.instances[old:]...)
		f.passBusily(12 * time.Second)
		resume()
		f.catchUp()
		for _, pod := range slices.Clone(f.instances[:old]) {
			f.delete(pod)
		}
		f.settle()
		f.end()
	})
}

// The pods fill one node after the other, so the first five would put four votes on one node.
func TestTheLossOfANodeLeavesAMajorityOfTheVoters(t *testing.T) {
	testrun.Slow(t)
	virtual.Test(t, func(t *testing.T) {
		f := newFleet(t)
		f.nodeOf = func(born int) string { return fmt.Sprint("node-", (born-1)/4) }
		for range 5 {
			f.add()
		}
		f.settle()
		f.fill()
		f.pass(f.template.Cluster.RemoveAfter)

		if pause := f.pauseAfter("a lost node", func() { f.kill(slices.Clone(f.instances[:4])...) }); pause > 2*time.Second {
			t.Errorf("results have waited for %v", pause)
		}
		f.settle()
		f.end()
	})
}

// A reader's pause also includes up to one checkpoint interval before the loss.
func TestTheLossOfMostVotersPausesTheResultsBriefly(t *testing.T) {
	testrun.Slow(t)
	for name, victims := range map[string]func(*fleet) []*instance{
		"with the coordinator":    func(f *fleet) []*instance { return append(f.some(2, f.otherVoters()), f.coordinator()) },
		"without the coordinator": func(f *fleet) []*instance { return f.some(3, f.otherVoters()) },
		"all five":                (*fleet).voters,
	} {
		virtual.Subtest(t, name, func(t *testing.T) {
			f := newFleet(t)
			f.fill()
			if pause := f.pauseAfter("lost voters", func() { f.kill(victims(f)...) }); pause > 4*time.Second {
				t.Errorf("results have waited for %v", pause)
			}
			if n := workers(f.coordinator().running.Status()); n != len(f.instances) {
				t.Errorf("the new cluster has begun with %d of %d pods", n, len(f.instances))
			}
			f.fill()
			f.end()
		})
	}
}

// A lost machine refuses no connection, so the others wait until the group has dropped its pods.
func TestMostVotersFallSilent(t *testing.T) {
	testrun.Slow(t)
	virtual.Test(t, func(t *testing.T) {
		f := newFleet(t)
		f.fill()
		victims := append(f.some(2, f.otherVoters()), f.coordinator())
		resume := f.silence(victims...)
		if pause := f.pauseAfter("silent voters", func() {}); pause > 15*time.Second {
			t.Errorf("results have waited for %v", pause)
		}
		resume()
		f.passBusily(5 * time.Second)
		f.settle()
		f.end()
	})
}

// The voters return with their logs and revive their cluster, before or after the new one has committed.
func TestVotersThatReturnFindTheirClusterReplaced(t *testing.T) {
	testrun.Slow(t)
	for _, after := range []time.Duration{time.Second, 5 * time.Second} {
		virtual.Subtest(t, after.String(), func(t *testing.T) {
			f := newFleet(t)
			f.fill()
			victims := f.some(3, f.voters())
			f.kill(victims...)
			f.pass(after)
			f.dying.Wait()
			f.pauseAfter("the return of the voters", func() {
				for _, pod := range victims {
					f.launch(pod.settings)
				}
			})
			f.passBusily(10 * time.Second)
			f.settle()
			f.end()
		})
	}
}

// passBusily lets time go by while records keep coming.
func (f *fleet) passBusily(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		f.pass(250 * time.Millisecond)
	}
}

// split makes the given pods and all others refuse each other's connections. Both sides reach Kafka.
func (f *fleet) split(pods ...*instance) {
	synctest.Wait() // see fleet.kill
	addresses := map[bool][]string{}
	for _, pod := range f.instances {
		side := slices.Contains(pods, pod)
		addresses[side] = append(addresses[side], pod.settings.Cluster.Listen)
	}
	for _, pod := range f.instances {
		f.walls[pod].Reject(addresses[!slices.Contains(pods, pod)]...)
	}
}

// A firewall makes living voters look dead, so the other pods form a second cluster.
func TestOnlyOneOfTwoClustersCommits(t *testing.T) {
	testrun.Slow(t)
	for name, cut := range map[string]func(*fleet) []*instance{
		"with the coordinator":    func(f *fleet) []*instance { return append(f.some(2, f.otherVoters()), f.coordinator()) },
		"without the coordinator": func(f *fleet) []*instance { return f.some(3, f.otherVoters()) },
	} {
		virtual.Subtest(t, name, func(t *testing.T) {
			f := newFleet(t)
			f.fill()
			f.pauseAfter("a split", func() { f.split(cut(f)...) })
			f.passBusily(10 * time.Second)

			var coordinators, working int
			for _, pod := range f.instances {
				if cluster, _ := pod.running.Cluster(); cluster.Leader != pod.settings.Instance {
					continue
				}
				coordinators++
				if pod.running.Own().State == jobstatus.Running {
					working++
				}
			}
			if coordinators != 2 || working != 1 {
				t.Errorf("%d of %d coordinators run the job, want 1 of 2", working, coordinators)
			}

			for _, wall := range f.walls {
				wall.Heal()
			}
			f.settle()
			f.end()
		})
	}
}
