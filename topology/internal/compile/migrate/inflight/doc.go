// Package inflight restores the in-flight records of a checkpoint after an edit of the pipeline.
// Those records were on their way between two steps, and their receiver may have changed.
//
// [Redirect] and [Match] find their new destinations. If a record has none, [Rereading] tells
// whether the job can read its input record from Kafka again. [Forward] handles records that wait
// in the state of a step and have no place in the new state, by making them in-flight records.
//
// A checkpoint has in-flight records if its barrier has overtaken them, or if they were waiting for
// a service. The checkpoint stores each record with a destination. That is a text which describes
// the receiver, such as "operator total by shop (price int)"; see physical/destination.go. A
// physical.Passage takes records through the stateless steps of a plan before the job runs, up to
// the next exchange between subtasks.
//
// # Terms
//
// These terms recur here. Package compile (../../doc.go) explains further ones.
//
//	blueprint    The description of a pipeline that a checkpoint stores, also called the stored
//	             plan. "The plan" alone is the physical.Plan of the edited pipeline.
//	transition   What an edit does to one step (package decision). The step continues if it keeps
//	             its state. From is its stored name, and To its new one.
//	owner        The operator or source that a step belongs to: total for total.rows.
//	stage        A step with state that the compiler adds around a verb. Order sorts the input by
//	             time, and Rows stores the results as a table.
//	reader       An operator or a sink that takes the results of a source or an operator.
//	side         The left or the right input of a join. Other verbs have only the left side.
//	entry        One key and value in the stored state of a step.
//	backfill     A recomputation: the job sends the rows of stored tables through the pipeline
//	             again, to compute new or changed readers (package recompute). That is called a scan.
//	top          The verb that keeps the first N rows of each key. SQL's ROW_NUMBER becomes a top.
//	shortcut     An optimization that changes what an operator stores (package shortcut). A plan
//	             lists the possible shortcuts, and a job may use only some of them.
//	star         A shortcut by which several foreign-key joins of one table store its rows only
//	             once.
//	sorted copy  A second run of a step, with its own state, for the readers that need the order of
//	             time. The original gives the other readers their results at once.
//	queue        The part of a step's state that has its timers and its waiting records, which are
//	             the input records that the step has yet to process.
//	clock        Where the times of a source come from: a field, or the Kafka timestamp.
//	lane         One of a few fixed keys under which a lookup can store a copy of its whole table.
//	             It is unrelated to the lanes of a call to a service.
package inflight
