// Package explain adds warnings and remedies to the result of a comparison, and words each change
// for the user. It changes no verdict and no action.
//
// Here the state fits, but the counts will mix the records of two filters. [Changes] is the entry
// point.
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
// ../../doc.go defines "transition".
package explain
