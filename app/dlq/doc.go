// Package dlq lists the dead letters of a job and redrives them: it writes their input records to
// the input topic again.
//
// A dead letter is a record as it reached the failing step, so it is only a pointer to the input
// record, its origin. A redrive fetches the origin and checks that the topic was not recreated.
//
// Progress is the set of origins that have been written. It is kept in a compacted topic, one
// record for each transaction. Because it names origins and not offsets in a dead-letter topic,
// sibling dead letters, a selection by cause and a job that replays its input repeat nothing.
//
// A run first fences earlier runs with the job's one transactional ID, and then reads the progress
// topic up to its high watermark. It ends at its first error, because its progress in memory is
// then ahead of the topic.
//
// Siblings are dead letters that have the same origin. A cause is a group of dead letters with the
// same step and a similar error; see Cause.
package dlq
