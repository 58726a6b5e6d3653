//go:build integration

package chaos

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/ports"
)

// deployment runs a job as a Kubernetes Deployment would: each pod has a new name, a new address and
// an empty disk. bed.members holds the running pods, oldest first.
type deployment struct {
	*bed
	file string
	// expect is cluster.expect, and created counts the pods so far.
	expect, created int
	phases          []phase
}

// phase is a part of the test, and the longest commit gap that it may cause.
type phase struct {
	name       string
	began, end time.Time
	limit      time.Duration
}

const (
	// rollGapLimit holds on a loaded machine.
	rollGapLimit = 20 * time.Second
	// reformAfter is the default of cluster.reform_after. A cluster that waits for it has a longer gap.
	reformAfter = 30 * time.Second
)

// newDeployment starts three pods under load. finish judges the results and the commit gaps.
func newDeployment(t *testing.T, set ...func(*pipeline)) (d *deployment, finish func()) {
	return newDeploymentOf(t, 3, set...)
}

// newDeploymentOf is newDeployment with any number of pods.
func newDeploymentOf(t *testing.T, pods int, set ...func(*pipeline)) (d *deployment, finish func()) {
	seed := testrun.Number(t, "SEED", 1)
	d = &deployment{bed: idleBed(t, seed, set...)}
	d.file = d.writePipeline()
	d.startFeed(seed)
	d.add(pods)
	d.with(jobstatus.RoleCoordinator)
	d.awaitCommit("start")
	return d, func() {
		d.judge()
		d.checkGaps(d.commitTimes())
	}
}

// TestDeployment replaces, adds, removes and kills ephemeral instances under load.
func TestDeployment(t *testing.T) {
	t.Parallel()
	d, finish := newDeployment(t)
	d.roll("roll: start, wait until ready, terminate", func() {
		d.add(1)
		d.with(jobstatus.RoleCoordinator)
		d.terminate(d.members[0])
	})
	d.roll("roll: terminate, start", func() {
		d.terminate(d.members[0])
		d.add(1)
		d.with(jobstatus.RoleCoordinator)
	})
	d.roll("roll of sidecars: start, wait for HTTP only, terminate", func() {
		d.awaitHTTP(d.add(1)[0])
		d.terminate(d.members[0])
	})
	d.phase("scale from 3 to 5", rollGapLimit, func() { d.add(2) })
	d.phase("scale from 5 to 2, without the coordinator", rollGapLimit, func() {
		coordinator := d.with(jobstatus.RoleCoordinator)
		d.terminate(append(d.except(coordinator)[:2], coordinator)...)
	})
	d.phase("all killed and replaced", 2*recovery, func() {
		d.killPods(d.members...)
		d.add(3)
	})
	finish()
}

// TestTenPods replaces five pods at a time, and kills three. It needs the machine for itself.
func TestTenPods(t *testing.T) {
	d, finish := newDeploymentOf(t, 10)
	for _, name := range []string{"the first wave", "the second wave"} {
		d.phase(name, rollGapLimit, func() {
			d.terminate(d.members[:5]...)
			d.add(5)
		})
	}
	d.phase("the three oldest killed and replaced", 2*recovery, func() {
		d.killPods(d.members[:3]...)
		d.add(3)
	})
	finish()
}

// TestDeploymentFaults has the faults that wait for cluster.remove_after and cluster.reform_after.
func TestDeploymentFaults(t *testing.T) {
	testrun.OnlyLong(t, "the deployments with short timeouts")
	t.Parallel()
	d, finish := newDeployment(t)
	d.phase("coordinator paused until it is removed", rollGapLimit, func() {
		paused := d.with(jobstatus.RoleCoordinator)
		d.signalPods(syscall.SIGSTOP, paused)
		d.awaitServers(d.except(paused)[0], 2)
		d.signalPods(syscall.SIGCONT, paused)
	})
	d.phase("two of three killed and replaced", reformAfter, func() {
		d.killPods(d.members[:2]...)
		d.add(2)
	})
	d.phase("all paused and replaced, then resumed", 2*recovery, func() {
		paused := d.members
		d.signalPods(syscall.SIGSTOP, paused...)
		d.members = nil
		d.add(2)
		d.with(jobstatus.RoleCoordinator)
		d.signalPods(syscall.SIGCONT, paused...)
		d.members = append(d.members, paused...)
	})
	finish()
}

// add starts new pods. The first call tells how many the deployment usually has.
func (d *deployment) add(count int) []*member {
	d.t.Helper()
	d.expect = cmp.Or(d.expect, count)
	for range count {
		m := d.newMember(d.created, d.program, d.file)
		m.http = ports.Free(d.t)
		env := []string{
			"WEIR__CLUSTER__EPHEMERAL=true", fmt.Sprint("WEIR__CLUSTER__EXPECT=", d.expect), "WEIR__CLUSTER__ID=" + m.id,
			"WEIR__CLUSTER__LISTEN=" + ports.Free(d.t),
			"WEIR__STATE__DIR=" + filepath.Join(d.Dir, m.id), "WEIR__HTTP__LISTEN=" + m.http,
		}
		if !testrun.Long() {
			env = append(env, "WEIR__CLUSTER__MEMBER_TIMEOUT=2s")
		}
		d.must(m.Start(env...))
		d.created++
		d.members = append(d.members, m)
	}
	return d.members[len(d.members)-count:]
}

// except returns the running pods but the given ones.
func (d *deployment) except(pods ...*member) []*member {
	return slices.DeleteFunc(slices.Clone(d.members), func(m *member) bool { return slices.Contains(pods, m) })
}

// terminate sends SIGTERM to pods at the same time. Each must exit with status 0.
func (d *deployment) terminate(pods ...*member) {
	var stopping sync.WaitGroup
	for _, m := range pods {
		stopping.Go(func() {
			if err := m.Stop(recovery); err != nil {
				d.t.Errorf("%s: %v", m.id, err)
			}
		})
	}
	stopping.Wait()
	d.members = d.except(pods...)
}

func (d *deployment) killPods(pods ...*member) {
	d.t.Helper()
	for _, m := range pods {
		d.must(m.Kill())
	}
	d.faults.jobs += len(pods)
	d.members = d.except(pods...)
}

func (d *deployment) signalPods(s syscall.Signal, pods ...*member) {
	d.t.Helper()
	for _, m := range pods {
		d.must(m.Signal(s))
	}
}

func (d *deployment) awaitHTTP(m *member) {
	d.t.Helper()
	d.kafka.Until("the HTTP port of "+m.id, func(ctx context.Context) error {
		_, err := m.status(ctx)
		return err
	})
}

// awaitServers waits until the Raft configuration of a pod has count servers.
func (d *deployment) awaitServers(m *member, count int) {
	d.t.Helper()
	d.kafka.Until(fmt.Sprintf("%d servers in Raft", count), func(ctx context.Context) error {
		c, err := admin.FetchCluster(ctx, http.DefaultClient, m.http)
		if err == nil && len(c.Servers) != count {
			err = fmt.Errorf("%s has %+v", m.id, c.Servers)
		}
		return err
	})
}

// clusterID returns the ID of the oldest pod's cluster.
func (d *deployment) clusterID() (id string) {
	d.t.Helper()
	m := d.members[0]
	d.kafka.Until("the cluster ID of "+m.id, func(ctx context.Context) error {
		c, err := admin.FetchCluster(ctx, http.DefaultClient, m.http)
		id = c.Cluster
		if err == nil && id == "" {
			err = fmt.Errorf("%s is in no cluster", m.id)
		}
		return err
	})
	return id
}

// roll calls replace once for each pod. The cluster must keep its ID. A commit gap need not show a
// lost quorum, because the replacements soon form a new cluster.
func (d *deployment) roll(name string, replace func()) {
	d.t.Helper()
	before := d.clusterID()
	d.phase(name, rollGapLimit, func() {
		for range len(d.members) {
			replace()
			d.awaitCommit(name)
		}
	})
	if after := d.clusterID(); after != before {
		d.t.Errorf("%s: the quorum was lost: cluster %s became %s", name, before, after)
	}
}

// phase runs change, and waits until exactly the running pods form the cluster, run
// subtasks and commit.
func (d *deployment) phase(name string, limit time.Duration, change func()) {
	d.t.Helper()
	began := time.Now()
	change()
	allWork := func(s jobstatus.Status) bool {
		return s.Peers != nil && s.Peers.Lacks == "" &&
			!slices.ContainsFunc(s.Members, func(m jobstatus.Member) bool { return m.Role == jobstatus.RoleSpare })
	}
	d.awaitServers(d.find(jobstatus.RoleCoordinator, allWork), len(d.members))
	d.awaitCommit(name)
	d.phases = append(d.phases, phase{name, began, time.Now(), limit})
}

// commitTimes returns the times of the commit markers in the ledger. The broker sets them, so a
// checker that lags does not distort them.
func (d *deployment) commitTimes() (times []time.Time) {
	d.t.Helper()
	end := d.kafka.Offsets(d.Topics.Ledger)[0].High
	client, err := kgo.NewClient(kgo.SeedBrokers(d.kafka.Brokers()...), kgo.ConsumeTopics(d.Topics.Ledger),
		kgo.KeepControlRecords())
	d.must(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(d.t.Context(), recovery)
	defer cancel()
	commitMarker := []byte{0, 0, 0, 1} // the key: version 0, type 1
	for next := int64(0); next < end; {
		fetches := client.PollFetches(ctx)
		d.must(fetches.Err())
		for r := range fetches.RecordsAll() {
			next = r.Offset + 1
			if r.Attrs.IsControl() && bytes.Equal(r.Key, commitMarker) {
				times = append(times, r.Timestamp)
			}
		}
	}
	return times
}

// checkGaps logs the longest time between two commits that ends in each phase.
func (d *deployment) checkGaps(commits []time.Time) {
	for _, p := range d.phases {
		var longest time.Duration
		for i, at := range commits[1:] {
			if at.After(p.began) && at.Before(p.end) {
				longest = max(longest, at.Sub(commits[i]))
			}
		}
		d.t.Logf("%s: took %.0fs, longest commit gap %.2fs", p.name, p.end.Sub(p.began).Seconds(), longest.Seconds())
		if longest == 0 || longest > p.limit {
			d.t.Errorf("%s: the longest commit gap is %v, want at most %v", p.name, longest, p.limit)
		}
	}
}
