// Package match pairs each step of a new plan with the stored step that it continues. Wherever both
// mean the same, the stored step gets the spelling of the new one, so later phases compare by
// equality.
//
// Here the operator has a new name, and its key has another spelling.
//
// Example:
//
//	sources: {orders: {topic: orders, format: json}}
//	operators:
//	- old: {from: orders, key: shop, aggregate: {n: count()}}
//	+ total: {from: orders, key: value.shop, aggregate: {n: count()}, previously: old}
//	sinks:
//	- out: {from: old, topic: out}
//	+ out: {from: total, topic: out}
//
// Transitions:
//
//	total: kept, it was renamed from old
//
// # Terms
//
// These terms recur here. Package compile (../../doc.go) explains further ones.
//
//	transition   What an edit does to one step (package decision). The step continues if it keeps
//	             its state. From is its stored name, and To its new one.
//	stage        A step with state that the compiler adds around a verb. Order sorts the input by
//	             time, and Rows stores the results as a table.
//	top          The verb that keeps the first N rows of each key. SQL's ROW_NUMBER becomes a top.
//	accumulator  The stored value of one aggregate function for one key.
//	running      Of an aggregate: it has no window.
//	added verb   A verb from a Go program that embeds Weir.
//	meaning      Of a key: its expression in terms of source fields, such as lower(store) for shop.
//	repair       A rebuild or a rollback: the job replays its input and corrects its outputs.
//	release      A published version of Weir. Package released converts the plans of earlier ones.
package match
