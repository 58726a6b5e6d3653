// Package coordinator runs the checkpoints of one attempt: it drives the pure core
// barrier.Coordinator, carrying out its actions and telling it how they ended.
//
// One goroutine owns the core and everything gathered for open checkpoints. Each action that does
// I/O (open a transaction, write a manifest, commit, check markers) runs in a goroutine of its own
// and answers with an event; the core decides what may run at the same time as what. This package
// does not retry actions. Lower layers retry transient errors, and an action's error that reaches
// this package ends the attempt.
//
// # Terms
//
// A slot is one transactional ID of the job's pool. Markers are the commit or abort markers that
// Kafka writes to each partition when a transaction ends.
//
// A checkpoint goes through four phases: barrier (until all subtasks have acknowledged it),
// manifest (while the manifest is written), prepared (until the core permits the commit) and
// commit.
//
// A checkpoint is shown if it also commits its offsets to the consumer group. Those offsets serve
// only monitoring, so frequent checkpoints skip that step.
package coordinator
