// Package cluster lets several instances run one job.
//
// A Node takes part in Raft (package raftcoord). While it leads, it runs the function given to
// Node.Run and provides the workers: the registry holds the connected instances, and the blocklist
// excludes those whose attempts keep failing. While another instance leads, the follower connects
// to that one and runs the subtasks that it assigns. In both roles, links connects the workers of
// an attempt to each other.
//
// departure.go has the rules by which instances stop, and services.go and cutoff.go those for an
// instance that cannot reach a service, a broker or a destination. moves.go and preload.go let state
// move before its subtasks do.
//
// The decisions about who takes part are pure functions in members.go. The tests explore them
// exhaustively in a model of elections, crashes and commits.
package cluster
