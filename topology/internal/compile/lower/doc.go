// Package lower lays a dag.Graph out over subtasks, and returns a physical.Plan.
//
// Each operator becomes several steps. Steps that call each other directly form a chain. A new
// chain begins where records may move to another subtask, as after a new key. Every subtask runs
// all chains. [NewPlan] is the entry point.
//
// Example:
//
//	sources: {orders: {topic: orders, format: json, time: {from: at, disorder: 5s}}}
//	operators: {total: {from: orders, key: shop, aggregate: {n: count()}, table: true}}
//	sinks: {out: {from: total, topic: out}}
//
// Graph:
//
//	total = aggregate(orders): a table by shop with the fields n int
//
// Plan:
//
//	chain sources
//	  orders.time -> total.key
//	  total.key -> chain total
//	chain total
//	  total.order -> total
//	  total -> total.rows
//	  total.rows -> sink.out.changes
//	  sink.out.changes -> out.encode
//	  out.encode -> topic out
package lower
