// Package reload finds the point from which the topic of a table describes the whole table again.
//
// A job deletes a row only at a record that names it. Three incidents remove rows without such
// records: the topic is recreated, the table is truncated, or the connector takes a new snapshot
// that lacks rows. In each case, the right table is the one that the records since the incident
// give. So weir rebuild --reload replays the topic from there, and weir verify tries the same.
//
// A job can also miss a tombstone that compaction has removed. The topic then describes the whole
// table from its beginning on (compacted.go).
//
// # What Debezium writes
//
// A truncate has no key, and so goes to only one partition. The rows of an initial or a blocking
// snapshot go to the partitions of their keys, and only the first and the last row are marked. One
// task writes all events of a table, and gives each the time at which it made the event. That time
// therefore tells, in each partition, which records came before a truncate or a snapshot.
//
// An interrupted snapshot begins again with a first row. Compaction can remove both marked rows, but
// all rows of a snapshot also have the same position in the database's log. Other producers of this
// format give each row its own, so the positions count only if rows share them, and never against a mark.
//
// A flattened row has those marks only if the transform adds them. Without them, a snapshot looks like
// updates, so the only incident that can be found is a recreated topic.
//
// # What the topic cannot prove
//
// A snapshot with a filter looks like any other, so only a truncate proves that rows are gone.
// Whether a snapshot has the whole table is for the user to say. If the topic shows that it does not,
// or cannot show where it begins, the [Finding] has an obstacle.
//
// An incremental snapshot gives no point to start from. It leaves out a row that changes while it
// runs, and that change can precede all rows of the snapshot.
package reload
