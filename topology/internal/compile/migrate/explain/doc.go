// Package explain is the last phase in the comparison of a checkpoint's plan with an edited
// pipeline. It adds warnings and remedies, and words each change for the user. It does not change
// whether a step keeps its state, or what a restore does.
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
// # Terms
//
// These terms recur here. Package compile (../../doc.go) explains further ones.
//
//	transition   What an edit does to one step (package decision). The step continues if it keeps
//	             its state. From is its stored name, and To its new one.
//	graph        The compiled form of a pipeline (package dag). A plan that was parsed has none.
//	script       A SQL job, whose operators have generated names.
//	owner        The operator or source that a step belongs to: total for total.rows.
//	stage        A step with state that the compiler adds around a verb. Order sorts the input by
//	             time, and Rows stores the results as a table.
//	reader       An operator or a sink that takes the results of a source or an operator.
//	backfill     A recomputation: the job scans stored tables and sends their rows again, to
//	             compute new or changed readers (package recompute).
//	top          The verb that keeps the first N rows of each key. SQL's ROW_NUMBER becomes a top.
//	accumulator  The stored value of one aggregate function for one key.
//	sorted copy  A second run of a step, with its own state, for the readers that need the order of
//	             time. The original gives the other readers their results at once.
//	clock        Where the times of a source come from: a field, or the Kafka timestamp.
//	broadcast    Of a lookup: it does not find its rows by the key of their table, so it copies the
//	             table to its lanes: a few fixed keys, over which the records are spread.
package explain
