// Package recompute decides where each step gets its entries from. A new or changed reader of a
// table is computed from the stored rows, in a backfill. If that is impossible, the table and all
// its readers start empty. [Plan] is the entry point.
//
// Here the stored counts have the wrong key. The table shops still has all rows, so nothing is
// lost.
//
// Example:
//
//	sources: {shops: {topic: shops, format: json, table: true}}
//	operators:
//	- total: {from: shops, key: city, aggregate: {n: count()}}
//	+ total: {from: shops, key: country, aggregate: {n: count()}}
//	sinks: {out: {from: total, topic: out}}
//
// Transitions:
//
//	shops.rows: kept, its state is restored
//	total: computed, its state is computed from the stored rows of shops; its state is keyed by
//	      city, but the key is now country
//	total.rows: computed, its rows are replaced, and passed on once they are complete
//	out: computed, the topic out is rewritten from the rows of total, with a tombstone for each
//	      key without a result
//
// ../../doc.go defines "backfill" and "transition".
package recompute
