// Package convert carries out the actions that concern stored entries. [All] is the entry point.
//
// It runs during the restore, once for each step whose files cannot be used as they are. If an edit
// adds a sum beside a count, each stored entry with a count becomes one with that count and an
// empty sum. The entries stream through callbacks, because the state may exceed the memory.
//
// # Terms
//
// These terms recur here. Package compile (../../doc.go) explains further ones.
//
//	transition   What an edit does to one step (package decision). The step continues if it keeps
//	             its state. From is its stored name, and To its new one.
//	entry        One key and value in the stored state of a step.
//	stage        A step with state that the compiler adds around a verb. Order sorts the input by
//	             time, and Rows stores the results as a table.
//	backfill     A recomputation: the job scans stored tables, which is to send their rows again, to
//	             compute new or changed readers (package recompute).
//	top          The verb that keeps the first N rows of each key. SQL's ROW_NUMBER becomes a top.
//	last_row     The verb that gives a table a new key, and keeps the latest of the rows that share
//	             one.
//	accumulator  The stored value of one aggregate function for one key.
//	queue        The part of a step's state that has its timers and its waiting records, which are
//	             the input records that the step has yet to process.
//	clock        Where the times of a source come from: a field, or the Kafka timestamp.
package convert
