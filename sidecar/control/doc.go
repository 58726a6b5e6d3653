// Package control defines the messages between the coordinator of an attempt and its workers.
//
// A worker runs some of the job's subtasks. The coordinator deploys an attempt to each worker
// (Deploy), begins when all are ready (Ready, Begin), sends barriers (Trigger), and gets an
// acknowledgement from each subtask (Report). Where records were in flight at the checkpoint, the
// subtasks report that they have processed them, and read no input until all have (Resume). Both
// sides name the attempt in each message, and ignore messages of other attempts. Over a connection
// each message is a frame of JSON; a connection that breaks, or is silent for too long, ends the
// attempt. Correctness does not depend on this package, but on Kafka's fencing and the witness in
// the ledger.
package control
