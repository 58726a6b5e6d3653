// Package ops implements the administrative operations on a job: creating a savepoint, inspecting
// state, comparing a pipeline with stored state, ending open transactions, and forcing a new
// cluster.
//
// The operations work on Kafka, the checkpoint store and local files, and need no running instance.
// Package sidecar exports them.
package ops
