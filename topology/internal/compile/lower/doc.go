// Package lower lays a dag.Graph out over subtasks, and returns a physical.Plan.
//
// Each operator becomes several steps. Steps that call each other directly form a chain. A new
// chain begins where records may move to another subtask, as after a new key. Every subtask runs
// all chains. [NewPlan] is the entry point.
//
// These terms recur in the package:
//
//	edge        The channel from one chain to another. An exchange is an edge that sends each
//	            record to the subtask of its key group.
//	output      The writer of one topic.
//	verb        What an operator does, such as filter or join. OperatorNode.Compiled has what the
//	            verb has declared about itself, in the flags of package verb.
//	stage       A step with state around a verb: Order sorts the input by time, and Rows stores
//	            the results as a table.
//	reader      A step that takes the results of another. "Behind" means downstream.
//	change      A record of a table. It has the old and the new row of one key.
//	lookup      A join that adds the current row of a table to each record of a stream.
//	top         The verb that keeps the first N rows of each key.
//	stamp       The time by which steps sort a record (its due time), and a tie-breaker (its origin).
//	shortcut    An optimization that changes what an operator stores; see dag/shortcuts.go.
//	backfill    The scan of a stored table that computes a new or changed reader after an edit.
//	basic plan  The plan without the steps and edges that exist only to check records. No
//	            job runs it; package revision uses it to identify a pipeline. Any other plan is full.
//
// Each physical.Step has two texts. Does describes its work, and Takes its input. Instances compare
// both to tell whether they run the same plan, and checkpoints store in-flight records under Takes.
// So their wording matters. ../doc.go defines the other terms.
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
