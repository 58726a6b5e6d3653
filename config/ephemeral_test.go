package config

import (
	"strings"
	"testing"
	"time"
)

const sharedStore = "checkpoint: {store: 's3://bucket/weir'}\n"

func ephemeral(lines ...string) string {
	return strings.Replace(withCluster(append(lines, "ephemeral: true", "plaintext: true")...),
		"checkpoint: {interval: 2s}\n", "", 1)
}

func TestEphemeralDefaults(t *testing.T) {
	c := parse(t, ephemeral("expect: 3")+sharedStore)
	if s := c.Cluster; s.Group != c.Job+"-weir-members" || s.Dir != "/var/lib/weir/state/.raft/"+c.Job ||
		s.Advertise != "" || c.JobSubtasks() != 6 {
		t.Errorf("section %+v, %d subtasks", s, c.JobSubtasks())
	}
	if got := parse(t, ephemeral("expect: 1", "listen: 127.0.0.7:1")+sharedStore).Cluster.Advertise; got != "127.0.0.7:1" {
		t.Errorf("advertises %q", got)
	}
}

func TestEphemeralMistakes(t *testing.T) {
	job := parse(t, small).Job
	for _, c := range []struct{ text, want string }{
		{ephemeral() + sharedStore, "cluster.expect: is missing"},
		{ephemeral("expect: 0") + sharedStore, "cluster.expect: is 0, expected"},
		{ephemeral("expect: 3") + "checkpoint: {store: 'file:///var/lib/weir/state/c'}\n", "is in state.dir"},
		{
			ephemeral("expect: 3") + "checkpoint: {store: 'file:///shared', guarantee: at_least_once}\n",
			"expected exactly_once",
		},
		{ephemeral("expect: 1", "peers: [a:1]") + sharedStore, "cluster.peers: conflicts with cluster.ephemeral"},
		{ephemeral("expect: 1", "dns: a:1") + sharedStore, "cluster.dns: conflicts with cluster.ephemeral"},
		{ephemeral("expect: 1", "group: "+job) + sharedStore, "is the group of the job's offsets"},
		{ephemeral("expect: 1", "dir: /var/lib/weir/state/"+job+"/raft") + sharedStore, "is in the job's state directory"},
		{
			withCluster("peers: [a:1]", "dir: /raft", "plaintext: true", "reform_after: 1s"),
			"applies only to ephemeral instances",
		},
	} {
		if _, err := Parse("p.yaml", []byte(c.text), nil); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q for\n%s", err, c.want, c.text)
		}
	}
}

func TestManyEphemeralInstancesWaitLongerForEachOther(t *testing.T) {
	for lines, want := range map[string]time.Duration{
		"expect: 4": time.Second, "expect: 5": 3 * time.Second, "expect: 5\n  member_timeout: 1s": time.Second,
	} {
		if got := parse(t, ephemeral(lines)+sharedStore).Cluster.MemberTimeout; got != want {
			t.Errorf("with %q, cluster.member_timeout is %v, want %v", lines, got, want)
		}
	}
}

func TestManyEphemeralInstancesWaitLongerForTheirCoordinator(t *testing.T) {
	const short, long = time.Second / 2, 3 * time.Second
	for lines, want := range map[string][3]time.Duration{
		"expect: 4":                         {short, short, short},
		"expect: 5":                         {long, long, long},
		"expect: 5\n  election_timeout: 1s": {short, time.Second, short},
	} {
		c := parse(t, ephemeral(lines)+sharedStore).Cluster
		if got := [3]time.Duration{c.HeartbeatTimeout, c.ElectionTimeout, c.LeaseTimeout}; got != want {
			t.Errorf("with %q, the timeouts of heartbeat, election and lease are %v, want %v", lines, got, want)
		}
	}
}

func TestTheNodeDefaultsToTheVariableOfThePod(t *testing.T) {
	t.Setenv("NODE_NAME", "node-1")
	for lines, want := range map[string]string{"expect: 6": "node-1", "expect: 6\n  node: zone-a": "zone-a"} {
		if got := parse(t, ephemeral(lines)+sharedStore).Cluster.Node; got != want {
			t.Errorf("with %q, cluster.node is %q, want %q", lines, got, want)
		}
	}
}
