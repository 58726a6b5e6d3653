// Package revision identifies the pipelines of a job, and decides which of them a cluster runs.
//
// Instances have different revisions during a roll. Only instances with the coordinator's revision
// run subtasks, so the choice of a revision is the choice of a leader. Choose makes that choice as
// a pure function. The Record in the Raft log carries it from one leader to the next.
package revision
