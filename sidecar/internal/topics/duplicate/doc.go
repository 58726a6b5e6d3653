// Package duplicate detects a second instance of a job that is not in this instance's cluster.
//
// Two such instances cannot corrupt results, because Kafka's fencing lets only one commit at a
// time. But each takes the transactions from the other at every start, so neither makes progress.
// Two rules let exactly one continue:
//
//   - A starting instance refuses to run if another is active (CheckTransactions). A crashed
//     process with the same state directory does not count, so a restart does not wait.
//   - A fenced instance does not fence back. It ends if the other one is active (CheckFenced).
//
// Two instances that start together may fence each other during recovery. Both then wait for a
// random, growing time until one of them starts processing.
//
// An ephemeral cluster does not end in either case. It waits until the other one is no longer
// active (Yields, AwaitAlone), because two such clusters merge by themselves.
//
// Without transactions nothing is fenced, and two instances would write all results twice. They
// detect each other by the checkpoints that they store (CheckStore). If both start together, one
// ends when its checkpoint garbage collection finds the newer run of the other.
//
// A takeover here is the fencing of the job's transactional IDs by another process. A run is the
// name under which an attempt stores its files, and includes the ID of its instance or cluster. The
// pulse is the sign of life of an idle instance; see pulseWatch.
package duplicate
