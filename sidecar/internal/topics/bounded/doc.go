// Package bounded has the rules of a run with --until.
//
// The first attempt turns --until into an end offset for each partition (ends.go). Every manifest
// holds those ends, so they are durable from the first committed result on. The consumer stops at
// them, and the watermark of an exhausted partition is infinite.
//
// The coordinator decides from committed checkpoints alone when the run is over (tracker.go):
//
//  1. A checkpoint has all positions at their ends, and no subtask has unfinished work in it.
//  2. The workers flush the destinations that read the results back.
//  3. A later checkpoint confirms the flush and has no new result. The attempt is then drained.
//  4. If the final checkpoint confirms the same, the coordinator stores a completion record.
//
// Every instance exits when it finds that record, so a late one needs no Raft majority. After a
// crash before step 4, the next attempt repeats the steps and finds nothing to write.
//
// A job is either bounded or unbounded for its whole life (guard.go).
//
// The bound of a run is the value of --until together with the end offsets that it gave. A span is
// a range of offsets in one partition.
package bounded
