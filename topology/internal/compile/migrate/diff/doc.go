// Package diff answers questions about the plan that a checkpoint has stored and the plan of an
// edited pipeline, and decides nothing. Throughout, the parameters before and now are those two
// plans, and was and is are their steps.
//
// Start with [Pair], which holds a stored step and its successor, and with [Paths], which tells
// whether the steps upstream or downstream have changed.
//
// Several files rely on these facts:
//
//   - blueprint.GraphOf returns the compiler's graph of the pipeline (package dag). A checkpoint
//     does not store that graph, so it is nil for a plan that was parsed from a checkpoint.
//   - The field Mirrors of a step names the steps from whose stored rows its state is made.
//   - The field Copied of a step is true if the step has a sorted copy (see below).
//   - A plan describes a stored column as a pair of its name and its type.
//   - A keyed.Reshaping converts stored rows to their new columns.
//
// # Terms
//
// These terms recur here. Package compile (../../doc.go) explains further ones.
//
//	blueprint    The description of a pipeline that a checkpoint stores, also called a plan.
//	script       A SQL job, whose operators have generated names.
//	owner        The operator or source that a step belongs to: total for total.rows.
//	stage        A step with state that the compiler adds around a verb. Order sorts the input by
//	             time, and Rows stores the results as a table.
//	reader       An operator or a sink that takes the results of a source or an operator.
//	side         The left or the right input of a join. Other verbs have only the left side.
//	backfill     A recomputation: the job scans stored tables and sends their rows again, so that
//	             new or changed readers can be computed from them (package recompute).
//	top          The verb that keeps the first N rows of each key. SQL's ROW_NUMBER becomes a top.
//	accumulator  The stored value of one aggregate function for one key.
//	shortcut     An optimization that changes what an operator stores (package shortcut). A plan
//	             offers shortcuts, and a job takes some of them.
//	sorted copy  A second run of a step, with its own state, for the readers that need the order of
//	             time. The original gives the other readers their results at once.
//	on arrival   Without waiting for the watermark.
//	queue        The part of a step's state that has its timers and its waiting records, which are
//	             the input records that the step has yet to process.
//	repair       A rebuild or a rollback: the job replays its input and corrects its outputs.
package diff
