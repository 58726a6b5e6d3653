// Package ops implements the administrative operations on a job: creating a savepoint, inspecting
// state, comparing a pipeline with stored state, ending open transactions, and forcing a new
// cluster.
//
// The operations work on Kafka, the checkpoint store and local files, and need no running instance.
// Package sidecar exports them.
//
// The ledger is the topic to which the transaction of each checkpoint writes a commit record, also
// called a witness. A checkpoint is prepared if its manifest is stored and its commit record is not
// yet visible. A running job deletes its old checkpoints, so an operation pins the one that it
// reads: a pin is an expiring file in the checkpoint store that prevents the deletion.
//
// A comparison uses the terms of package stored. A blueprint is the stored description of the job
// graph, and a transition tells whether the state of one step is kept, converted or lost. Cursors
// are the offsets up to which the topics of sinks were passed on to their destinations.
package ops
