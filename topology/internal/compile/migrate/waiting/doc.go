// Package waiting takes the records that wait in stored steps through an edit. [Plan] is the entry
// point.
//
// Records wait for a TTL only in a backlog or near an expiry; see blueprint.Backlog. No state is
// given up for such records. The restore converts them, or fails if it finds one that cannot
// continue.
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
