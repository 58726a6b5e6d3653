// Package raftcoord uses Raft to elect the instance that coordinates a job, and replicates the
// coordination state: who the members are, which attempt runs, which checkpoints are prepared and
// committed.
//
// Exactly-once processing does not depend on this package. Kafka fences the transactions of a
// former attempt, and the commit records in the ledger topic tell which checkpoints are committed.
// Two coordinators, a lost log or a wiped disk delay a job and never change its results. Raft
// serves to agree quickly on a single coordinator, and to keep the numbers of attempts increasing.
//
// The state machine is pure: applying a Command to a State gives a new State (state.go, command.go,
// step.go), and both have one encoding each (encoding.go). A Node hosts it:
//
//	Open                opens the disk, starts Raft                  node.go, disk.go, identity.go
//	Run                 finds or forms the cluster, has lead         run.go, formation.go, belonging.go
//	                    called while this instance is the leader
//	Apply, State        change and show what the coordinators know   node.go, fsm.go
//	TransferLeadership  has another instance lead                    handover.go
//	Status, Remove      are for an administrator                     status.go
//	Recover             is for when most disks are lost              recover.go
//
// The port for peers must be served until Run has returned, because the next leader needs the vote
// of the instance that is stopping.
//
// An instance belongs to a cluster once it has stored a log entry or cast a vote. Until then it may
// learn the ID of a cluster and accept connections from it. It does not pass that ID on, and may
// switch to another cluster (belonging.go). So if the instance that bootstraps a cluster crashes at
// that stage, no other instance stays tied to a cluster that never came to exist.
//
// A Raft server is an instance together with its disk. Its ID ends with a random incarnation,
// generated when the disk was empty. An instance whose disk was wiped has forgotten its votes, and
// is a new server. Raft connections name their target server (stream.go), so no peer mistakes the
// new server for the old one. The new one joins, and the leader removes the old one
// (membership.go).
//
// An ephemeral instance (Options.Group) has no list of peers. It finds the others in a Kafka
// consumer group (roster.go, discovery.go), leaves the cluster when it stops (departure.go), and
// discards its log where another instance would need an administrator (ephemeral.go, reform.go,
// founder.go). It may wait long for a silent leader, but not for a dead one (leaderwatch.go).
//
// A server is dialed at the address that it last advertised (addresses.go). Raft's configuration
// has addresses too, but only a leader can update those. If all instances restart at new addresses,
// they could never elect that leader through the old ones.
//
// Goroutines of a Node, besides hashicorp/raft's own: Run's, which follows leadership changes; one
// that runs lead; one that finds the cluster (formation); one that watches the disk (watchDisk);
// and a short one for each request from a peer. An ephemeral instance also has one that removes
// silent servers, one that reports them to the other voters, one that watches the leader, and one
// for the group.
//
// Terms:
//
//   - A spare is a non-voter. A server is lost, or silent, while the leader's heartbeats to it
//     fail.
//   - A server is bound once it belongs to a cluster, as described above.
//   - A question is a request outside Raft's own protocol, such as one to join (join.go).
//   - A round is one pass of the loop that keeps an instance in a cluster.
//   - The group is the consumer group of ephemeral instances. A listing is the metadata of one of
//     its members, and a roster has all listings. The group's leader, which Kafka chooses, need not
//     be Raft's.
//   - A hello is the first message on the peer port, and names the instance, its process and its
//     address. Package peer defines it.
package raftcoord
