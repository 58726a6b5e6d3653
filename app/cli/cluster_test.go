package cli

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/ports"
)

// aGroup is the cluster of a job that a test sets.
type aGroup struct {
	cluster admin.Cluster
	refusal *admin.ChangeError
}

func (aGroup) Status() jobstatus.Status  { return aStatus() }
func (g aGroup) Brief() jobstatus.Status { return g.Status() }
func (aGroup) Own() jobstatus.Status     { return aStatus() }

func (g aGroup) Cluster() (admin.Cluster, bool) { return g.cluster, true }

func (g aGroup) Remove(_ context.Context, instance string) (admin.Removal, error) {
	if g.refusal != nil {
		return admin.Removal{}, g.refusal
	}
	return admin.Removal{Instance: instance, Voters: 2, Quorum: 2, Answering: 2}, nil
}

// aCluster is one of three, with one of them lost, as the leader sees it.
func aCluster() admin.Cluster {
	here, lost := 0.0, 200.0
	return admin.Cluster{
		Job: "page-views", Instance: "weir-0", Cluster: "0123456789abcdef", Role: "leader", Leader: "weir-0", Term: 3,
		LogCommitted: 120, LogApplied: 119,
		Servers: []admin.ClusterServer{
			{Instance: "weir-0", Incarnation: "aa", Address: "a:1", Voter: true, LostSeconds: &here},
			{Instance: "weir-1", Incarnation: "bb", Address: "b:1", Voter: true, LostSeconds: &here},
			{Instance: "weir-2", Incarnation: "cc", Address: "c:1", Voter: true, LostSeconds: &lost},
			{Instance: "weir-3", Incarnation: "dd", Address: "d:1", LostSeconds: &here},
		},
		Attempt: 4, Coordinator: "weir-0", Participants: []string{"weir-0", "weir-1"},
		Prepared: []int64{42, 43}, Committed: 41,
	}
}

// serving returns the address of an instance with this cluster, or of a job of one instance for nil.
func serving(t *testing.T, g admin.Group) string {
	t.Helper()
	return servingWith(t, admin.Options{Group: g})
}

// servingWith starts a server for aGroup's job on a free port and returns its address.
func servingWith(t *testing.T, o admin.Options) string {
	t.Helper()
	o.Listen, o.Job, o.Metrics = "127.0.0.1:0", aGroup{}, admin.NewMetrics()
	server, err := admin.Listen(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- server.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return server.Addr()
}

// says runs a command and looks for lines in what it writes.
func says(t *testing.T, want int, lines []string, args ...string) {
	t.Helper()
	status, out, errOut := weir(t, args...)
	text := "\n" + squeezed(out+errOut)
	if status != want {
		t.Errorf("weir %s: status %d, want %d:\n%s", strings.Join(args, " "), status, want, text)
	}
	for _, line := range lines {
		if !strings.Contains(text, "\n"+line+"\n") {
			t.Errorf("weir %s: missing %q in:%s", strings.Join(args, " "), line, text)
		}
	}
}

func TestClusterStatusAtTheLeader(t *testing.T) {
	at := serving(t, aGroup{cluster: aCluster()})
	says(t, exitFine, []string{
		"cluster 0123456789abcdef of job page-views, as weir-0 sees it",
		"leader weir-0, term 3; weir-0 is leader",
		"voters 3, of which 2 must answer, and 2 do: none may be lost",
		"log committed up to 120, applied up to 119",
		"attempt 4, begun by weir-0, of weir-0, weir-1",
		"checkpoint 41 committed, prepared: 42 43",
		"INSTANCE ADDRESS VOTE ANSWERS DISK",
		"weir-0 a:1 voter leads aa", "weir-1 b:1 voter yes bb", "weir-2 c:1 voter not for 3m20s cc",
		"weir-3 d:1 spare yes dd",
	}, "cluster", "status", "--address", at)
	_, out, _ := weir(t, "cluster", "status", "--address", at, "-o", "json")
	var c admin.Cluster
	if err := json.Unmarshal([]byte(out), &c); err != nil || c.SchemaVersion != admin.ClusterSchemaVersion ||
		*c.Servers[2].LostSeconds != 200 {
		t.Errorf("%v in %s", err, out)
	}
}

func TestClusterStatusWithoutALeader(t *testing.T) {
	c := aCluster()
	c.Role, c.Leader, c.Attempt, c.Committed, c.Prepared, c.Instance = "candidate", "", 0, 0, nil, "weir-1"
	for i := range c.Servers {
		c.Servers[i].LostSeconds = nil
	}
	says(t, exitFine, []string{
		"leader none known, term 3; weir-1 is candidate", "voters 3, of which 2 must answer", "attempt none yet",
		"checkpoint none committed yet",
		"weir-0 a:1 voter ? aa", "weir-1 b:1 voter asked bb",
	}, "cluster", "status", "--address", serving(t, aGroup{cluster: c}))
}

func TestQuorumText(t *testing.T) {
	for want, n := range map[string][2]int{
		"5, of which 3 must answer, and 5 do: 2 may be lost":    {5, 5},
		"1, of which 1 must answer, and 1 do: none may be lost": {1, 1},
		"4, of which 3 must answer, and only 2 do":              {4, 2},
	} {
		if got := render.Quorum(n[0], n[1]); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestClusterOfAJobOfOneInstance(t *testing.T) {
	at := serving(t, nil)
	line := "weir: this job runs as a single instance: its pipeline file has no cluster section"
	says(t, exitFailed, []string{line}, "cluster", "status", "--address", at)
	says(t, exitFailed, []string{line}, "cluster", "remove", "weir-2", "--address", at)
	says(t, exitFailed, nil, "cluster", "status", "--address", "127.0.0.1:1")
}

func TestClusterRemove(t *testing.T) {
	at := serving(t, aGroup{})
	says(t, exitFine, []string{
		"weir-2 is out of the cluster. Voters: 2, of which 2 must answer, and 2 do: none may be lost",
	},
		"cluster", "remove", "weir-2", "--address", at)
	_, out, _ := weir(t, "cluster", "remove", "weir-2", "--address", at, "-o", "json")
	var r admin.Removal
	if err := json.Unmarshal([]byte(out), &r); err != nil || r.Instance != "weir-2" || r.Quorum != 2 {
		t.Errorf("%v in %s", err, out)
	}
	for reason, want := range map[admin.Reason]int{
		admin.NotCoordinator: exitFailed, admin.NotMember: exitFailed, admin.NoQuorum: exitDecide,
	} {
		at := serving(t, aGroup{refusal: admin.NewChangeError(reason, "because")})
		says(t, want, []string{"weir: because"}, "cluster", "remove", "weir-2", "--address", at)
	}
	other := filepath.Join(t.TempDir(), "other.yaml")
	text := "version: 1\njob: other\nhttp: {listen: \"" + at +
		"\"}\nsources: {in: {topic: a}}\nsinks: {out: {from: in, topic: b}}\n"
	if err := os.WriteFile(other, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	says(t, exitFailed, nil, "cluster", "remove", other, "weir-2")
	says(t, exitUsage, nil, "cluster", "remove")
	says(t, exitUsage, nil, "cluster", "remove", "")
}

// clustered is a pipeline file for an instance of a job of two, which answers at an address.
func (r *rig) clustered(id string, peers []string, listen, answers string) string {
	r.t.Helper()
	state := r.state
	r.state = filepath.Join(r.dir, "state-"+id)
	file := r.file("127.0.0.1:0", answers, "parallelism: 2", "parallelism: 1\ncluster:\n  id: "+id+"\n  listen: "+listen+
		"\n  advertise: "+listen+
		"\n  peers: ["+strings.Join(peers, ", ")+"]\n  dir: "+r.raft(id))
	r.state = state
	other := filepath.Join(r.dir, id+".yaml")
	if err := os.Rename(file, other); err != nil {
		r.t.Fatal(err)
	}
	return other
}

func (r *rig) raft(id string) string { return filepath.Join(r.dir, "raft-"+id) }

// freePorts returns addresses of loopback that nobody listens on.
func freePorts(t *testing.T, n int) (free []string) {
	t.Helper()
	for range n {
		free = append(free, ports.Free(t))
	}
	return free
}

var errStillLed = errors.New("there still is one")

// follower returns the address of an instance that does not lead.
func follower(t *testing.T, addresses []string) string {
	t.Helper()
	for _, at := range addresses {
		c, err := admin.FetchCluster(t.Context(), http.DefaultClient, at)
		if err != nil {
			t.Fatal(err)
		}
		if c.Leader != c.Instance {
			return at
		}
	}
	t.Fatal("both lead")
	return ""
}

// TestAJobOfTwoGoesOnWithOne loses one of two instances permanently, which leaves no majority.
func TestAJobOfTwoGoesOnWithOne(t *testing.T) {
	r := newRig(t)
	ports := freePorts(t, 4)
	lost, left :=
		r.clustered("weir-0", ports[:2], ports[0], ports[2]), r.clustered("weir-1", ports[:2], ports[1], ports[3])
	r.produce(100)
	r.start("run", lost)
	gone := r.instance
	r.start("run", left)
	r.await("two instances at work", func(s jobstatus.Status) bool {
		return s.State == jobstatus.Running && len(s.Members) == 2
	})
	r.awaitCopies()
	says(t, exitFine, []string{"voters 2, of which 2 must answer"}, "cluster", "status", lost,
		"--address", follower(t, ports[2:]))
	says(t, exitFailed, []string{
		"weir: cluster.dir: " + r.raft("weir-1") + ": the Raft directory is in use by another process",
	},
		"cluster", "recover", left, "--yes")

	if err := gone.Kill(); err != nil {
		t.Fatal(err)
	}
	r.kafka.Until("no leader", func(ctx context.Context) error {
		c, err := admin.FetchCluster(ctx, &r.client, ports[3])
		if err == nil && c.Leader != "" {
			err = errStillLed
		}
		return err
	})
	r.await("a word on how to go on", func(s jobstatus.Status) bool {
		return strings.Contains(s.Reason, "weir cluster recover")
	})
	says(t, exitFailed, nil, "cluster", "remove", left, "weir-0")
	if err := r.instance.Kill(); err != nil {
		t.Fatal(err)
	}
	r.produce(100)
	says(t, exitDecide, []string{
		"weir: nothing is changed yet", "weir: to continue anyway: weir cluster recover " + left + " --yes",
	}, "cluster", "recover", left)
	says(t, exitFine, []string{
		"Done: weir-1 is the only member of a new cluster. The last checkpoint that it knows to be", "weir run " + left,
	},
		"cluster", "recover", left, "--yes")
	r.start("run", left)
	r.awaitCopies()
	says(t, exitFine, []string{"voters 1, of which 1 must answer, and 1 do: none may be lost"}, "cluster", "status", left)
	if err := r.instance.Stop(20 * time.Second); err != nil {
		t.Error(err)
	}
}

func TestRecoverySaysWhoIsStillThere(t *testing.T) {
	r := newRig(t)
	ports := freePorts(t, 2)
	there, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer there.Close()
	file := r.clustered("weir-1", []string{there.Addr().String(), ports[0]}, ports[0], ports[1])
	status, out, errOut := weir(t, "cluster", "recover", file)
	if status != exitDecide || !strings.Contains(out, "Still there: "+there.Addr().String()) {
		t.Errorf("status %d\n%s%s", status, out, errOut)
	}
	if _, err := os.Stat(r.raft("weir-1")); !os.IsNotExist(err) {
		t.Errorf("something was made of cluster.dir: %v", err)
	}
	says(t, exitFailed, nil, "cluster", "recover", file, "--yes")
	says(t, exitUsage, nil, "cluster", "recover", r.file())
	says(t, exitUsage, nil, "cluster", "recover")
}
