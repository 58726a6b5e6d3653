// Package revision identifies the pipelines of a job, and decides which of them a cluster runs.
//
// Instances have different revisions during a roll. Only instances with the coordinator's revision
// run subtasks, so the choice of a revision is the choice of a leader. Choose makes that choice as
// a pure function. The Record in the Raft log carries it from one leader to the next.
//
// A revision is a short digest of a pipeline and of the settings on which all instances must agree.
// The current revision is the one that the cluster has chosen. It is proven once it has prepared a
// checkpoint. An instance with another revision than the job's checks whether its own could
// continue the job, and the revision is fit or unfit according to the result.
package revision
