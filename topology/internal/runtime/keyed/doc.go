// Package keyed runs the logic of an operator with timers, like a KeyedProcessFunction in Flink.
//
// A verb, such as a join, implements [Handler]. The [Operator] decides when the handler gets each
// record and each timer, and passes it a [Call], through which it emits results and sets timers.
//
// # One queue
//
// Each operator has one queue in its keyed state, so checkpoints include it. An item of the queue
// is a timer or a record that waits. Items are sorted by a time, then by key, and then by a byte
// string called the order (stored.go). Advance takes the items that are due, a limited number at a
// time, so that a barrier can pass in between (advance.go).
//
// Suppose that the sales of 10:02 and 10:01 arrive in that order. There are three ways to treat
// them:
//
//   - An Ordered operator queues both. Once the watermark has passed, its handler receives the
//     records and timers of each key by time, so the sale of 10:01 comes first in every run.
//   - Any other operator passes each to its handler on arrival. It queues a record only in special
//     cases, as while the table of a lookup is loading. Such a record is held (held.go).
//   - An operator with a TTL takes live records on arrival too. But it sorts a backlog, where a
//     record can be read before earlier ones of other partitions. It could then find its key
//     expired, although those records would have renewed the key (backlog.go).
//
// The third kind follows the front, which travels with the watermark and tells how far Kafka has
// been read. Package sourceclock, in task/internal, explains it with an example.
//
// # Terms
//
//	due time  The time by which a record is sorted. It is the event time, or later if the record was
//	          behind the watermark of its partition.
//	origin    The tie-breaker between equal due times. For an input record it is the source, partition
//	          and offset. A result has an origin that names its cause (origin.go).
//	stamp     A due time and an origin, attached to a record.
//	place     The time under which a record of a backlog is queued. It can be after the due time, as
//	          when the record must follow an earlier one of its key.
//	tag       The bytes by which a handler tells the timers of one key apart.
//	alarm     A timer on the wall clock. Alarms have a second queue.
//	cursor    Where a handler resumes, if one record or timer has too many results for one call.
//	part      The results that the operator emits between two checks for backpressure.
//	estimate  What replaces the watermark for an input without event time (estimate.go).
//	arrival   When a record reached Kafka. A TTL counts that beside the event time (arrival.go).
//	group     In the comments on TTLs, what an aggregate stores for one key. Call.Group is the key
//	          group, which decides the subtask.
//	final     A row of a table is final once it can no longer change, as after its TTL.
//	settle    To follow the front instead of the watermark, where no record can be late (settle.go).
//	carried   Queued under a clock that an edit has since replaced (carried.go).
//	Ahead     The method that shows a handler the next records, so that it can prefetch their state.
//
// The planner tells each operator in ctx.Pace whether it sorts or settles; see package pace.
//
// An edit is a change of the pipeline between a checkpoint and its restore. The plan version is
// the version of the format in which a checkpoint describes its pipeline. A backfill emits the
// stored rows of a table again.
//
// # Fields of the front
//
// The rules in this package use these fields of [record.Front]:
//
//   - Read: Kafka had no unread record before this time.
//   - Settled: as Read, and no active producer is expected to write such a record either.
//   - Released: records before this time wait no longer, even if a slow producer keeps Settled lower.
//   - Greatest: the greatest time of any record, apart from those of a producer whose clock is fast.
//   - Current: when, by the wall clock, no partition had a backlog. It is record.NoTime during one.
//   - Written: the Kafka timestamp that the slowest partition has reached.
//
// # Special times
//
// Times are in milliseconds. Some values lie before any time that occurs in practice, and serve as
// markers. They are, in ascending order:
//
//   - record.NoTime: nothing is known yet.
//   - record.Beginning: the time of held records, and of timers that fire at once.
//   - carriedDue: the due time of a carried record.
//   - record.Initial: the due time of the initial rows of a table without event time.
//   - unplaced: the place of a record whose time cannot be chosen yet (liveness.go).
//
// # Outside a running job
//
// A restore after an edit, and the command weir state, work on the stored entries of a queue
// without an Operator. The files rewrite.go, reshape.go, requeue.go, pending.go and render.go serve
// them.
package keyed
