// Package sidecar runs one instance of a job. It builds the parts of the job from Settings, starts
// them in order, and restarts from the last committed checkpoint when an attempt fails.
//
// # Attempts
//
// Job.Run locks the state directory and connects to Kafka. While the instance coordinates the job,
// it runs one attempt after another (supervisor.go). A single instance always coordinates; in a
// cluster the Raft leader does. The two modes implement the interfaces in mode.go. An attempt has
// four steps:
//
//  1. Resolve the in-doubt transactions of the previous attempt and find the last committed
//     checkpoint (internal/state/restore).
//  2. Select the workers and assign the subtasks (workers.go, internal/run/cluster).
//  3. Restore the keyed state and the source positions in every worker (internal/run/worker).
//  4. Run the workers and the checkpoint coordinator in one group. The first error ends them all.
//
// No input is read until every transactional ID has an open transaction and all state is restored.
//
// # Shutdown and errors
//
// A graceful shutdown drains the attempt: the coordinator sends a final barrier, and its commit
// ends the attempt without an error. Timeouts.Shutdown bounds that (stop.go).
//
// An error that needs an administrator ends the job (internal/instance/failure), and so does
// another active instance (internal/topics/duplicate). After any other error a new attempt starts,
// with a growing pause. A failed write to the checkpoint store is retried while its transaction is
// open (internal/instance/storeio).
//
// # Terms
//
// A revision identifies a version of the pipeline. The ledger is the topic to which the transaction
// of each checkpoint writes a commit record. A repair is a rebuild or a rollback that replays the
// input and then corrects the output topics (internal/state/repair). A bounded run is a job with
// --until, which ends at fixed input offsets.
//
// To drain an attempt is to end it with a final checkpoint. The job also does that to start a new
// attempt with other workers, partitions or topics. To preload is to download the state of a
// subtask to an instance before the subtask moves there. To collect checkpoints is to delete the
// files that no kept checkpoint needs. The catalog is the API of the checkpoint store, and a run is
// the name under which an attempt stores its files there. A cursor is the next offset that a sink
// delivers from its topic to a destination, such as a service (internal/deliver).
package sidecar
