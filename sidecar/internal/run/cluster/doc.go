// Package cluster lets several instances run one job.
//
// A Node takes part in Raft (package raftcoord). While it leads, it runs the function given to
// Node.Run and selects the workers for each attempt. The type registry holds the connected
// instances, and the type blocklist excludes those whose attempts keep failing. While another
// instance leads, the follower connects to that one and runs the subtasks that it assigns. In both
// roles, the type links connects the workers of an attempt to each other.
//
// departure.go has the rules by which instances stop, and services.go and cutoff.go those for an
// instance that cannot reach a service, a broker or a destination. moves.go and preload.go copy the
// state of a subtask to another instance before the subtask moves there, and wave.go lets one
// restart serve many joins and stops.
//
// The decisions about who takes part are pure functions in members.go. The tests explore them
// exhaustively in a model of elections, crashes and commits.
//
// # Terms
//
// The Raft leader is the job's coordinator, and its term lasts as long as it leads. A worker is an
// instance that takes part in the current attempt, and a spare is a connected instance that does
// not. To drain an attempt is to end it with a final checkpoint. An instance is settled if all
// records that it has processed are committed.
//
// A revision identifies a version of the pipeline. A roll restarts the instances one by one with a
// new revision, while the job runs the revision of its coordinator. The coordinator is outvoted
// once another revision should run, usually because most instances have it. It then transfers the
// leadership (transfer.go). The Raft log records the chosen revision. That revision is called
// proven once the job has prepared a checkpoint with it.
//
// A team is the workers of one attempt. A hello is the first message of a connection between two
// instances. It has the sender's pipeline digest (package peer). A voter is an instance that counts
// towards Raft's majority, and a server is the entry of an instance in Raft's configuration.
//
// To preload is to download the state of a subtask while it still runs elsewhere. An order
// (control.Preload) is the coordinator's message that tells an instance what to preload.
package cluster
