// Package action has the instructions for restoring state after an edit of the pipeline. Weir first
// compares the plan in the checkpoint with the new one, and gives each step a list of actions. An
// action is only data: packages convert, inflight and setup carry it out during the restore.
//
// Some actions are stored in a [List] as values, and others as pointers. [Get] and [Has] need the
// right one of the two, as in Get[Continue] and Get[*Forward]. An action is stored as a pointer if
// its method named effects has a pointer receiver. The sorted copy of a step gets only the types of
// actions that recompute/sorted_copies.go lists.
//
// If an edit adds a sum to an aggregate, for example, the step gets [Continue] to take over its
// state, [Migrate] to rewrite each entry, and [Regroup] in case the number of key groups changes.
//
// # Terms
//
// These terms recur here. Package compile (../../doc.go) explains further ones.
//
//	stage        A step with state that the compiler adds around a verb. Order sorts the input by
//	             time, and Rows stores the results as a table.
//	reader       An operator or a sink that takes the results of a source or an operator.
//	side         The left or the right input of a join. Other verbs have only the left side.
//	entry        One key and value in the stored state of a step.
//	transition   What an edit does to one step (package decision). The step continues if it keeps
//	             its state. From is its stored name, and To its new one.
//	consent      The flag --drop-state or --accept-nulls, by which the user accepts a loss.
//	backfill     A recomputation: the job scans stored tables, which is to send their rows again, to
//	             compute new or changed readers (package recompute).
//	top          The verb that keeps the first N rows of each key. SQL's ROW_NUMBER becomes a top.
//	last_row     The verb that gives a table a new key, and keeps the latest of the rows that share
//	             one.
//	accumulator  The stored value of one aggregate function for one key.
//	shortcut     An optimization that changes what an operator stores (package shortcut). A plan
//	             offers shortcuts, and a job takes some of them.
//	sorted copy  A second run of a step, with its own state, for the readers that need the order of
//	             time. The original gives the other readers their results at once.
//	queue        The part of a step's state that has its timers and its waiting records, which are
//	             the input records that the step has yet to process.
//	clock        Where the times of a source come from: a field, or the Kafka timestamp. In
//	             setup.go, it also stands for the watermark that those times have reached.
package action
