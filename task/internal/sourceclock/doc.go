// Package sourceclock tells the operators how far the input of one subtask has got in time.
//
// It gives two answers for each partition. The watermark promises that no earlier record will
// come, and a record that breaks the promise is late. Windows close by it. The front says only that
// no earlier record is unread in Kafka now, and so makes no record late. TTLs need it.
//
// # Watermarks
//
// The watermark of a partition is its greatest event time minus the disorder, so it depends only on
// the records before it. A time from a fast clock does not count (future.go). Idleness can raise
// the watermark (follow.go), and that of a topic which the job writes itself is delayed (relay.go).
//
// Two partitions meet if their records reach the same step that depends on event time. A partition
// pauses once it has read a budget of bytes beyond the lowest watermark of those that it meets. The
// watermark of an idle partition never causes another partition to pause. It may itself be
// following the watermarks of the others, so both would wait for each other. Or its whole source
// may be quiet, and the queries that do not read that source must go on.
//
// # The time of a TTL
//
// A TTL compares the times of records, and not the wall clock, so that a replay expires the same
// keys as a live run. Its results therefore depend on the order in which it gets the records.
// Sorting by the watermark would settle that order, but would delay every live result, and a source
// without event time has no watermark. So a step with a TTL takes records as they arrive, and holds
// one back only while the order is in doubt. The front tells it when the doubt is over.
//
// Take a sum by shop with a TTL of one hour. The shop north last sold at 09:00, and then the job
// was down until 12:05. Kafka now has these sales of north:
//
//	partition 0:  09:50  10:40  11:30
//	partition 1:  12:00
//
// The shop never paused for an hour, so its sum must continue. But the job may get partition 1
// first. The sale of 12:00 then comes three hours after the last one, and would start a new sum.
//
// Partition 0 has unread records, so its front says that there is a backlog, and stays at 09:00. A
// step gets the lowest front of its inputs. It sees that a sale between 09:00 and 12:00 may still
// come, and puts the sale of 12:00 into a queue in its state. The sales of partition 0 then arrive.
// Each is within an hour of the one before, so each renews the sum.
//
// Partition 0 is now read to its end, and its own times stop at 11:30. It may never get another
// record, so its front must be able to pass 12:00 without one. The subtasks tell each other the
// greatest time that they have read (backlog_group.go). This subtask notes when it has learned of
// 12:00 (sightings.go). Once a fetch that began at least a second later has found partition 0 at
// its end, no record that was written together with that sale can be unread, and the front passes
// 12:00 (front.go). The sale leaves the queue, finds a sum that was renewed at 11:30, and continues
// it.
//
// Now suppose that partition 0 had been empty. The sale of 12:00 would then end the old sum, and
// that cannot be undone. Having read all of Kafka is too weak a reason for it, because a slow
// producer may yet write the sale of 09:50. So the front (record.Front) has three fields, each of
// which waits longer before it passes a given time:
//
//   - Front.Read passes the time once Kafka has no unread record before it. That releases a queued
//     record whose key has not expired, as in the first case.
//   - Front.Settled passes it once the other partitions have got there too, or have been quiet for
//     the idle period. That releases the sale in the second case, after about ten seconds.
//   - Front.Released passes it a few seconds after that period, even if a producer keeps writing
//     older times. A producer in the wrong time zone thus cannot hold the sale for hours.
//
// A live record passes at once, unless its key seems to have expired. It then waits as in the
// second case. The queue and these rules are in backlog.go of package keyed.
//
// # When the times are wrong
//
// The example trusts the times of the sales. But a column may have local times, or a loader may
// write last week's sales today. Losing a sum is worse than storing it too long, so a step also
// compares Kafka timestamps, and expires a key only once its TTL has passed both in event time and
// by the Kafka timestamps. For that, the front also has the Kafka timestamp that the slowest
// partition has reached (unread.go).
//
// A source without event time has only Kafka timestamps, from which estimate.go derives both
// answers. No checkpoint stores the front. After a restart, the partitions establish it again.
//
// # Terms
//
// A [Clock] has a source for each topic, and a partition for each partition that the subtask reads.
// The files each add one concern to the type partition, and share these words:
//
//	disorder   How far the watermark of a source stays behind its greatest event time.
//	estimate   The watermark of a source without event time, derived from Kafka timestamps.
//	ahead      A record is ahead if its time lies beyond its Kafka timestamp or the wall clock. A
//	           time is believed if it may advance the clock (future.go).
//	in sight   The consumer can see the partition, because its fetches succeed without a sudden
//	           delay. An outage is not evidence that a producer has stopped.
//	quiet      The partition is read to its end, and gets no records while it is in sight. It is
//	           idle once that has lasted for the idle period of its source (silence.go).
//	stopwatch  The clock that measures periods, as opposed to the wall clock. A variable called
//	           watch has its time.
//	reach      The last moment at which Kafka had no record that the partition has yet to deliver.
//	sighting   A note that records up to some time were in Kafka at some moment (sightings.go).
//	trail      The greatest event time that has been in Kafka for a given period (trail.go).
//	group      Sources that meet the same sources. A group shares progress for watermarks
//	           (group.go), and a backlog group shares it for fronts (backlog_group.go).
//	lead       The progress of one group, as the subtasks send it to each other (leads.go).
//	preload    To read the content that a table has at the job's first start, before the streams.
//	relay      What delays the watermark of a topic that the job both writes and reads (relay.go).
//	cut        The offsets at which the replay of a rebuild or a rollback ends (cut.go).
//	allowance  A longer watermark delay, by which a replay counts late records (allowance.go).
//
// A time of type int64 is in Unix milliseconds. Names such as time.ahead and follow: data are
// options of a source in a pipeline file; docs/reference/time.md describes them.
package sourceclock
