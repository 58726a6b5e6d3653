// Package waiting decides what an edit of the pipeline does to waiting records: those that a step
// has queued in its state and not yet processed. Kafka will not deliver them again, and they were
// made by the old pipeline. [Plan] is the entry point.
//
// A step with a TTL normally processes each record on arrival. It queues records in two cases:
// while it catches up on a backlog, and when the key of a record is about to expire. In both, the
// order of the records decides whether a key expires. The code calls this "waiting for a TTL", and
// blueprint.Backlog describes such records.
//
// These queues are usually empty. So an edit is accepted, and the step keeps its state, even if
// waiting records would not fit the new pipeline. The restore converts the records that it finds,
// and fails only if one of them cannot continue.
//
// The package uses these terms; ../../doc.go has more:
//   - A blueprint is the description of a pipeline that a checkpoint stores. In the code, before
//     and now are the stored and the new blueprint, and was and is are steps of those.
//   - A transition (decision.Transition) tells what the edit does to one step. From names the
//     stored step, and is "" for a new one. To names the new step, and is "" for a removed one. The
//     step continues if it keeps its state. A loss is a reported change that discards state, and
//     needs the user's consent.
//   - An obstacle is the reason why waiting records cannot continue, such as "they lack the field
//     tip". The restore fails with it only if it finds such a record.
//   - The stage Order sorts the input of an operator by time, and the stage Rows stores its results
//     as a table. That operator is the owner of the stage.
//   - A reader of a stream is an operator or a sink that takes its records.
//   - A sorted copy (Copied) is a second run of a step for the readers that need the order of time,
//     while other readers get the results at once.
//   - A top is the verb that keeps the first N rows of each key.
//   - A backfill scans stored tables to compute new or changed readers again.
//
// In the following example, an edit removes the event time of a source, so the stage that has
// sorted its records goes away.
//
// Example:
//
//	sources:
//	- orders: {topic: orders, format: json, time: {disorder: 5s}}
//	+ orders: {topic: orders, format: json}
//	operators: {total: {from: orders, key: shop, aggregate: {n: count()}}}
//	sinks: {out: {from: total, topic: out}}
//
// Transitions:
//
//	total: kept, its state is restored
//	total.order: dropped, total takes over any records that wait in it
package waiting
