// Package inspect answers questions about the steps of one plan, for the code that compares the
// plan in a checkpoint with an edited pipeline. A parameter called now is the new plan, which has
// the graph and the verbs. A step that is passed along with it may be from either plan.
//
// The comparison must not import the verbs. To learn whether a step has a TTL, for example,
// [HasTTL] decodes the step's description of its state, and calls the description's method
// for that question, if it has one.
//
// Many functions ignore an error from that decoding, because migrate.Compare reports it as a loss
// of the step's state. blueprint.GraphOf is nil for a plan that was parsed and not compiled.
// blueprint.Skipping walks upstream past the operators that meet a condition, and returns the
// sources and operators at which it stops.
//
// # Terms
//
// These terms recur here. Package compile (../../doc.go) explains further ones.
//
//	blueprint    The description of a pipeline that a checkpoint stores, also called a plan.
//	graph        The compiled form of a pipeline (package dag). A plan that was parsed has none.
//	owner        The operator or source that a step belongs to: total for total.rows.
//	stage        A step with state that the compiler adds around a verb. Order sorts the input by
//	             time, and Rows stores the results as a table.
//	reader       An operator or a sink that takes the results of a source or an operator.
//	side         The left or the right input of a join. Other verbs have only the left side.
//	backfill     A recomputation: the job sends the rows of stored tables again, which is called a
//	             scan, to compute new or changed readers (package recompute).
//	top          The verb that keeps the first N rows of each key. SQL's ROW_NUMBER becomes a top.
//	running      Of an aggregate: it has no window.
//	added verb   A verb from a Go program that embeds Weir.
//	shortcut     An optimization that changes what an operator stores (package shortcut). A plan
//	             offers shortcuts, and a job takes some of them.
//	sorted copy  A second run of a step, with its own state, for the readers that need the order of
//	             time. The original gives the other readers their results at once.
//	on arrival   Without waiting for the watermark.
//	clock        Where the times of a source come from: a field, or the Kafka timestamp.
//	broadcast    Of a lookup: it does not find its rows by the key of their table, so it stores
//	             copies of the whole table; see lane.
//	lane         One of a few fixed keys under which a lookup can store a copy of its whole table.
//	             It is unrelated to the lanes of a call to a service.
package inspect
