package sidecar_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/txsink"
)

// deployment is a job of ephemeral instances.
type deployment struct {
	*ensemble
	fake *kafkatest.FakeCluster
}

func newDeployment(t *testing.T) *deployment {
	fake := kafkatest.Fake(t, kfake.GroupMinSessionTimeout(time.Millisecond))
	return &deployment{&ensemble{bench: newBench(t, fake.Endpoint, statestore.Pebble)}, fake}
}

// newPod prepares an instance with a new name and empty directories. It has the Raft timeouts of
// ensemble.steady: a stall would otherwise depose the leader of two voters, and a stop during the
// election would fail.
func (d *deployment) newPod() *instance {
	s := d.settings
	s.Instance, s.Subtasks = fmt.Sprintf("pod-%d", len(d.members)), 3
	s.State.Dir = d.t.TempDir()
	s.Logger = slog.New(slog.NewTextHandler(d.t.Output(), nil)).With("at", s.Instance)
	s.Cluster = &sidecar.Clustering{
		Listen: ports.Free(d.t), Expect: 3, Dir: d.t.TempDir(), JoinAtOnce: true, Wait: 3 * time.Second,
		MemberTimeout: 5 * time.Second, Network: virtual.NetworkOf(d.t),
		Ephemeral: true, Group: "members", GroupTimeout: time.Second, RemoveAfter: time.Minute,
		ReformAfter: 5 * time.Second,
	}
	m := &instance{e: d.ensemble, settings: s}
	(&ensemble{members: []*instance{m}}).steady()
	d.members = append(d.members, m)
	return m
}

func (d *deployment) startPod() *instance {
	m := d.newPod()
	m.start()
	return m
}

func (d *deployment) processes(records int) {
	d.t.Helper()
	d.produce(records)
	d.awaitCopies()
}

func (m *instance) standsBy() {
	m.e.t.Helper()
	m.e.e.Until(m.settings.Instance+" waits for another cluster", func(context.Context) error {
		if s := m.job.Status(); !strings.Contains(s.Reason, "another cluster or instance runs the job") {
			return fmt.Errorf("it is %s: %s", s.State, s.Reason)
		}
		return nil
	})
}

// checkAttempts fails unless the committed attempt numbers only grow, and each belongs to one run.
func (d *deployment) checkAttempts() {
	d.t.Helper()
	var last txsink.Witness
	run := func(w txsink.Witness) string { return w.Manifest.Name[strings.LastIndex(w.Manifest.Name, "-"):] }
	for _, r := range d.e.ReadCommitted(d.settings.Ledger) {
		var w txsink.Witness
		if err := json.Unmarshal(r.Value, &w); err != nil {
			d.t.Fatal(err)
		}
		if w.Attempt < last.Attempt || w.Attempt == last.Attempt && run(w) != run(last) {
			d.t.Errorf("%s was committed after %s", w.Manifest.Name, last.Manifest.Name)
		}
		last = w
	}
}

// RemoveAfter is a minute, so only an instance's own request can remove it in time.
func TestEphemeralInstancesAreReplacedOneByOne(t *testing.T) {
	t.Parallel()
	testrun.Slow(t)
	d := newDeployment(t)
	old := []*instance{d.startPod(), d.startPod()}
	d.leads(2)
	d.processes(200)
	var last *instance
	for _, m := range old {
		last = d.startPod()
		d.leads(3)
		m.stop()
		d.leads(2)
		d.processes(200)
	}
	d.members[2].stop()
	d.leads(1)
	d.processes(200)
	last.stop()
	old[0].start() // on its old directory
	d.processes(200)
	old[0].stop()
	d.check()
	d.checkAttempts()
}

func TestEphemeralInstancesHandOverAndStopTogether(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		d := newDeployment(t)
		for range 4 {
			d.startPod()
		}
		leader := d.leads(4)
		d.processes(200)
		leader.job.StartHandover()
		if _, err := leader.job.AwaitHandover(t.Context()); err != nil {
			t.Fatal(err)
		}
		rest := d.others(leader)
		rest[0].cluster("three servers", func(c admin.Cluster) bool { return len(c.Servers) == 3 })
		leader.stop()
		d.leads(3)
		d.processes(200)
		for _, m := range rest {
			m.job.Stop()
		}
		for _, m := range rest {
			m.stop()
		}
		d.check()
	})
}

func TestTwoEphemeralClustersMerge(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		d := newDeployment(t)
		first := d.startPod()
		d.processes(200)
		before := first.cluster("it leads", func(c admin.Cluster) bool { return c.Leader != "" })

		var hidden, silent atomic.Bool
		d.fake.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
			d.fake.KeepControl()
			switch resp := req.ResponseKind().(type) {
			case *kmsg.HeartbeatResponse:
				resp.ErrorCode = kerr.UnknownServerError.Code
				return resp, nil, silent.Load()
			case *kmsg.JoinGroupResponse:
				resp.ErrorCode = kerr.UnknownServerError.Code
				return resp, nil, hidden.Load() &&
					bytes.Contains(req.(*kmsg.JoinGroupRequest).Protocols[0].Metadata, []byte("pod-0/"))
			}
			return nil, nil, false
		})
		hidden.Store(true)
		silent.Store(true)
		if _, err := d.fake.WaitGroupInfo(t.Context(),
			"members", func(g *kfake.GroupInfo) bool { return g == nil || len(g.Members) == 0 }); err != nil {
			t.Fatal(err)
		}
		silent.Store(false)
		second := d.newPod()
		second.settings.Checkpoint.Interval = watchful // or it takes the job over when the first one stalls
		second.start()
		second.standsBy()
		d.processes(200)

		hidden.Store(false)
		d.leads(2)
		second.cluster("it is in the older cluster", func(c admin.Cluster) bool { return c.Cluster == before.Cluster })
		d.role(jobstatus.RoleWorker)
		d.processes(200)
		second.stop()
		first.stop()
		d.check()
		d.checkAttempts()
	})
}

// The two clusters use different groups, so they cannot merge.
func TestAFencedEphemeralClusterWaitsAndTakesTheJobBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		d := newDeployment(t)
		first := d.startPod()
		d.processes(200)
		second := d.newPod()
		second.settings.Cluster.Group, second.settings.TakeOver = "others", true
		second.start()
		first.standsBy()
		active := time.Now()
		d.processes(200)
		second.stop()
		d.processes(200)
		// A live cluster is silent for 2 s when one of its transactional IDs is fenced. The usual watch
		// of 2 s must come on top of that, or the two clusters take the job from each other.
		if waited := time.Since(active); waited < 4*time.Second {
			t.Errorf("the first cluster took the job back within %v of the other one's activity", waited)
		}
		first.stop()
		d.check()
		d.checkAttempts()
	})
}

func TestAnEphemeralInstanceAdvertisesTheAddressOfItsKafkaConnection(t *testing.T) {
	t.Parallel()
	d := newDeployment(t)
	m := d.newPod()
	want := m.settings.Cluster.Listen
	_, port, _ := net.SplitHostPort(want)
	m.settings.Cluster.Listen, m.settings.Cluster.Plaintext = ":"+port, true
	m.start()
	m.cluster("it advertises "+want, func(c admin.Cluster) bool {
		return len(c.Servers) == 1 && c.Servers[0].Address == want
	})
}

func TestAnEphemeralInstanceWithoutTheGroupACLEnds(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		d := newDeployment(t)
		d.fake.ControlKey(int16(kmsg.JoinGroup), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.JoinGroupResponse)
			resp.ErrorCode = kerr.GroupAuthorizationFailed.Code
			return resp, nil, true
		})
		m := d.startPod()
		err := <-m.done
		m.job = nil
		if errors.Is(err, context.Canceled) || !failure.NeedsIntervention(err) || !strings.Contains(err.Error(), "Read ACL") {
			t.Errorf("Run returned %v", err)
		}
	})
}
