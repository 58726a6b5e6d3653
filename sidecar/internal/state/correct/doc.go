// Package correct makes upsert topics equal to the result of a replay, and writes only the rows
// that differ.
//
// A rebuild or a rollback replays the input, usually to undo the results of a wrong query; package
// repair has an example. The replay starts at a savepoint, so it gives no result for a key whose
// input has not changed since. The right row of such a key is the one that the topic had at the
// savepoint. A replay from an empty state is treated like one from a savepoint at offset 0.
//
// The subtask that writes a partition keeps an entry for each key in question. That state has the partition
// as its key group, so it follows the writer through a rescale. It is frozen when the sink changes its
// transaction, so each correction is committed together with the state that has taken it off the list.
//
//  1. During the replay, a result is not written. It becomes the wanted row of its key.
//  2. The records since the savepoint are read back. They add the keys that the replay has not touched.
//  3. The records before the savepoint are read back. They supply the wanted rows of those keys.
//     Records that precede a gap in the offsets are read twice, because a log cleaner may be running.
//  4. Each key whose wanted row differs from its last record is written.
//  5. If a tombstone may have deleted another key's row in a database, all rows are written again.
//
// The job writes live results during steps 2 to 5. A live result settles its key. If the job must
// catch up with its input after the replay (checkpoint.CatchUp), step 1 goes on until it has.
//
// "Step N" in this package refers to that list. Step 5 is also called the second pass (rewrite.go).
// A key or a record is foreign if it may belong to another producer. A provisional tombstone
// announces the deletion of a row that may come back at once; see package deletion.
//
// One goroutine for each subtask fetches the records (reader.go). The subtask does everything else.
package correct
