// Package waiting decides what an edit of the pipeline does to waiting records: those that a step
// has queued in its state and not yet processed. Kafka will not deliver them again, and they were
// made by the old pipeline. [Plan] is the entry point.
//
// A step with a TTL normally processes each record on arrival. It queues records in two cases:
// while it catches up on a backlog, and when the key of a record is about to expire. In both, the
// order of the records decides whether a key expires. The code calls this "waiting for a TTL", and
// blueprint.Backlog describes such records.
//
// These queues are usually empty, so an edit that their records would not fit costs no state. The
// restore converts the records that it finds, and fails only if one of them cannot continue.
//
// Here the source loses its event time, so the stage that has sorted its records goes away.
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
//
// ../../doc.go defines "backlog" and "transition".
package waiting
