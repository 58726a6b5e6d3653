package config

import (
	"cmp"
	"path/filepath"
	"time"

	"github.com/weirstream/weir/internal/remote/fleet"
)

// fleetTimeout is the default of cluster.member_timeout and of Raft's timeouts in a fleet. It outlasts a
// stall of 2 s, as a CPU limit or a busy node causes it. A restart would add to that load in every pod.
const fleetTimeout = 3 * time.Second

// resolveFleet fills in the timeouts of a fleet. Those of Raft must fit each other, so they change only
// if none of them is set.
func (c *Cluster) resolveFleet(l *layers) {
	if !l.sets("cluster.member_timeout") {
		c.MemberTimeout = fleetTimeout
	}
	if !l.sets("cluster.heartbeat_timeout") && !l.sets("cluster.election_timeout") && !l.sets("cluster.lease_timeout") {
		c.HeartbeatTimeout, c.ElectionTimeout, c.LeaseTimeout = fleetTimeout, fleetTimeout, fleetTimeout
	}
}

// resolveEphemeral fills in the defaults of an ephemeral instance.
func (c *Cluster) resolveEphemeral(l *layers, job, stateDir string) {
	if fleet.Is(c.Ephemeral, c.Expect) {
		c.resolveFleet(l)
	}
	c.Group = cmp.Or(c.Group, job+"-weir-members")
	if c.Dir == "" && stateDir != "" {
		c.Dir = filepath.Join(stateDir, ".raft", job)
	}
	// With a wildcard in Listen, Advertise stays empty, and the instance finds its IP address
	// later.
	if c.Advertise == "" && isDialable(c.Listen) {
		c.Advertise = c.Listen
	}
}

// validateEphemeral checks a cluster whose instances have no stable name or disk.
func (c *Config) validateEphemeral(check checker) {
	const conflict = "conflicts with cluster.ephemeral, expected one of them: " +
		"ephemeral instances find each other through cluster.group"
	s := &c.Cluster
	check(len(s.Peers) == 0, "cluster.peers", conflict)
	check(s.DNS == "", "cluster.dns", conflict)
	check(s.Expect > 0, "cluster.expect", "%s, expected the usual number of instances: "+
		"the job has that number times parallelism subtasks", c.zeroExpect())
	check(s.Group != c.ConsumerGroup(), "cluster.group", "%q is the group of the job's offsets, expected another name",
		s.Group)
	check(c.Job == "" || !within(s.Dir, filepath.Join(c.State.Dir, c.Job)), "cluster.dir",
		"%s is in the job's state directory, which each start "+
			"empties; expected a directory outside it, or no value", s.Dir)
	check(c.Checkpoint.Guarantee == "exactly_once", "checkpoint.guarantee",
		"is %s, expected exactly_once with cluster.ephemeral: two clusters "+
			"can exist for a moment, and only transactions fence one of them", c.Checkpoint.Guarantee)
	c.validateSharedStore(check)
}

// validateSharedStore refuses a checkpoint store that is certain to be lost with an ephemeral
// instance, because it is inside state.dir. It cannot tell whether any other directory is shared by
// all instances. That is found out when the second instance joins.
func (c *Config) validateSharedStore(check checker) {
	const shared = "expected the URL of a bucket, kafka://TOPIC, or file:///PATH on a volume that all instances share"
	if _, inKafka := c.Checkpoint.Topic(); inKafka {
		return
	}
	check(!within(c.Checkpoint.Dir(), c.State.Dir), "checkpoint.store",
		"%s is in state.dir, which is lost with an ephemeral instance; "+shared, c.Checkpoint.Store)
}
