// Package repair has the coordinator's rules for a rollback or a rebuild.
//
// A wrong query has written wrong rows to an upsert topic, and its state is wrong too. A repair
// computes the state again with the right query, and then writes the rows that differ from those in
// the topic. A rebuild starts from an empty state or from a savepoint that the user names. A
// rollback starts from the savepoint before the bad deployment.
//
// This package decides which outputs may be repaired, where the replay ends, and when each phase is
// over. Package correct does the work of the subtasks, and package restore loads the state.
//
// # A rebuild from start to end
//
// On March 6, a job has two queries over the topic orders. The daily revenue has a wrong filter,
// and the all-time count of orders is right. Kafka has deleted the orders up to noon on March 2.
// The user corrects the filter, and runs weir rebuild.
//
// The first question is which rows the remaining input is enough to compute correctly. A replay
// without the deleted orders would replace right rows by totals that are too low, and nothing could
// bring those rows back. So [Job.PlanRebuild] finds the latest event time that the deleted records
// can have (missing.go), and then decides for each output topic (decision.go):
//
//   - A deleted order can affect only the days up to March 2, and those windows have closed. The
//     daily rows are therefore corrected from March 3 on. That time is their horizon.
//   - The query of the count is unchanged, so it keeps its state and its rows (keep.go).
//
// Had the count been edited too, no rule could prove its new value right, because every deleted
// order belongs in it. The plan would then have a [Risk], and the user would have to accept it by
// name. The same holds for any case that no rule covers.
//
// The command stores its request in the checkpoint store, where the coordinator finds it
// ([ReadOrders]). The job then goes through three phases.
//
// Pausing. The old pipeline stops reading, say at offset 9,000, and writes all results that are
// due. Its state now stands for exactly the orders before 9,000. The count needs that, because it
// keeps this state while the revenue is computed again, and both must then continue from the same
// offset. A job with neither kept queries nor append topics skips the phase.
//
// Replaying. The new pipeline reads the remaining orders up to offset 9,000, and stops there. Those
// offsets, with the watermarks that the job had at them, are called the cut (cut.go). The replay
// writes no result. For each key of the topic, it stores the last row that it would have written.
// The command has usually replayed most of the input beside the running job, and the job continues
// from that state if it still fits (head_start.go).
//
// If the replay has read the topic of a table that the job stores too, the two tables must agree.
// Otherwise the rebuild stops here, and asks the user which of them is right (compare.go).
//
// Correcting. The job reads new orders again. Meanwhile it reads its own topic back, and compares:
//
//	key            in the topic   from the replay   the job writes
//	north March 2  700            300               nothing: the day is before the horizon
//	north March 3  950            900               900
//	north March 4  800            800               nothing
//	south March 4  40             no row            a tombstone
//
// If a new order changes a key first, its result is right already, and the key needs no correction.
//
// The corrections wait if compaction may have hidden rows of a table from the replay (catch_up.go).
//
// # Why a crash needs no rule of its own
//
// Each checkpoint records the phase and its progress, and an attempt runs only one phase. The
// [Tracker] adds up the reports of the subtasks. It marks a replay as done once all have reached
// the cut and two checkpoints in a row have found no work left. The coordinator then ends the
// attempt, and the next attempt reads the mark and begins the next phase ([Orders.Next]). A phase
// thus always starts as a recovery does, from a committed checkpoint.
//
// Until the corrections begin, the rebuild has written no row, and the last checkpoint of the old
// pipeline is kept. Deploying the old pipeline therefore abandons the rebuild ([Orders.Abandons]).
//
// # How a rollback differs
//
// A rollback must work while the job is down, so it has no pause (rollback.go). Its replay starts
// at the savepoint, and so gives no row for a key whose input has not changed since. If the bad
// deployment has written such a key, its right row is the one that the topic had at the savepoint.
// Compaction may have removed that row. The key then stays as it is, and [Shortfalls] reports it.
//
// A table can lose rows without any delete, as in a truncate. A rebuild then reloads it (reloads.go).
//
// An output topic that is deleted and created again cannot be corrected. The job fills it from the
// state once the repair has ended (recreated.go).
//
// # Terms
//
// An upsert topic has the current row of each key as that key's last record. In an append topic
// every record counts, so a repair cannot correct it. The query of a topic is all that feeds its
// sinks, and "former" refers to the pipeline of the last checkpoint. A revision identifies a
// version of the pipeline, and a blueprint is the job graph that a checkpoint stores.
//
// A kept query continues from its current state, and is not replayed. A silent topic gets no
// records during the replay. A repair is exact if its replay must end precisely where the former
// pipeline has stopped. The scope of a rebuild says which rows of each topic it may change
// (scope.go).
//
// checkpoint.Written is the part of a manifest that describes the output topics: their end offsets,
// the encoding of their keys, and the history of their queries. This package maintains it in every
// job with transactions, so that a later repair has it.
//
// A source of the plan reads one topic. A source of the pipeline with a topic pattern becomes
// several of them, and subscription.SourceOf leads back to its name.
package repair
