// Package barrier holds the protocol cores of a job: the alignment of barriers, the coordination of
// checkpoints and the lifecycle of their transactions.
//
// # Pure cores
//
// A core is a state machine: an event in, a new state and a list of actions out. There is no
// goroutine, clock, randomness or I/O inside, and no lock: one goroutine owns a core, carries its
// actions out and reports back with events. So every interleaving can be explored at small sizes
// (explore_test.go) and every rule replayed from text (testdata).
//
// The cores are Aligner, Coordinator and Recovery. The goroutine that owns a core is its driver.
//
// # Terms
//
//   - A slot is one of the job's transactional IDs. The job uses them in turn, because the next
//     transaction must be open while the previous one is being committed.
//   - An identity (record.Identity) names one transaction: its transactional ID, producer ID and
//     epoch.
//   - Markers are the control records with which Kafka ends a transaction in each partition.
//   - An attempt drains in a graceful stop: it commits a last checkpoint, whose barrier is called
//     final, and aborts its unused transactions.
//
// # What the cores guarantee
//
// Checkpoint N covers the records between barrier N-1 and barrier N, and its results are one Kafka
// transaction. A Permit is the only way to commit it, and the Coordinator hands a permit out only
// when every subtask has acknowledged N, the manifest of N is durable, and N-1 is known to be
// committed. Nothing is ever skipped: if N cannot complete, the attempt ends, and recovery decides
// from what Kafka holds.
//
// # Traps
//
//   - After an unaligned barrier has passed a chain, its input channels are blocked until they
//     deliver that barrier. All subtasks must therefore let the barrier go unaligned. A subtask
//     that kept aligning would wait for capacity in a channel that is blocked until it sends the
//     barrier.
//   - The sources begin when every transactional id has an open transaction, not when the first
//     has: see Coordinator.opened.
//   - Barrier N carries the identity of the transaction after it. A trigger needs that transaction
//     to be open already.
//   - The Coordinator ends an attempt with exactly one action, EndAttempt or Finished. It ignores
//     later events, so a driver may let running work finish and report its result.
package barrier
