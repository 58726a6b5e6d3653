// Package explain is the last phase in the comparison of a checkpoint's plan with an edited
// pipeline. It adds warnings and remedies, asks for consent where a row would mix two periods, and
// words each change for the user. It does not change whether a step keeps its state, or what a
// restore does.
//
// [Changes] is the entry point. In the example below, the stored state can be kept, but the counts
// will mix the records of two filters.
//
// Example:
//
//	sources: {orders: {topic: orders, format: json}}
//	operators:
//	- large: {from: orders, filter: price > 100}
//	+ large: {from: orders, filter: price > 200}
//	  total: {from: large, key: shop, aggregate: {n: count()}}
//	sinks: {out: {from: total, topic: out}}
//
// Transitions:
//
//	large: kept, it has no state
//	total: kept, its state is restored; its input is now computed in another way, which applies
//	      only to new records
//	total.n: kept, its input is now computed in another way, so n mixes old and new records; to
//	      avoid that, reprocess the input with weir rebuild
//
// Package compile (../../doc.go) has the glossary.
package explain
