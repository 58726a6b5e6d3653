// Package kept divides a pipeline for a repair that replays only some of its queries. In a repair
// (a rebuild or a rollback), the job reads its input again to correct its outputs. A query is the
// part of the pipeline that feeds one output topic.
//
// The query of a kept output continues from the checkpoint before the repair, as in an ordinary
// edit. The replay computes all other queries. Both states belong to the same offsets, so each step
// can then restore one of them.
//
// Suppose that a job counts clicks and sums orders, and Kafka has only the last week of clicks.
// After a fix of the sum, a rebuild must not count the clicks again. Their topic is then a kept
// output, and their counts are kept state. [Divide] is the entry point.
//
// These terms recur in the package:
//
//	former state  The state in the checkpoint before the repair.
//	blueprint     The description of a pipeline that a checkpoint stores, also called the stored
//	              plan. The variables before and now are the stored and the new blueprint, and was
//	              and is are parts of those.
//	transition    What the new pipeline does to the state of one step; see package migrate. From
//	              names the stored step and To the new one. To is empty for a removed step.
//	owner         The source or operator that a step belongs to, such as total for total.rows.
//	stage Rows    The step OWNER.rows, which stores a table.
//	Mirrors       The field of a step in a blueprint that names the tables from which its state is
//	              made, such as shops.rows for a count of shops.
//	backfill      The scan of a stored table that computes a new or changed reader.
//	lookup        A join that adds the current row of a table to each record of a stream.
package kept
