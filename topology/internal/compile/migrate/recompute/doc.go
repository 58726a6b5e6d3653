// Package recompute decides where each step gets its state from after an edit of the pipeline. The
// job stores all current rows of a table, so it can compute a new or changed reader of that table
// from those rows. That is called a backfill. If it is impossible, the table and all its readers
// start empty. [Plan] is the entry point.
//
// To scan a table is to send its stored rows again. To compute a reader is to make its state from
// such a scan. These names of other packages recur:
//
// A blueprint, also called a plan, is the description of a pipeline that a checkpoint stores. Each
// of its steps has the field Mirrors, which names the steps from which its state is made. If the
// operator total counts the rows of the table shops, then total mirrors shops.rows, and total.rows
// mirrors total. Copied is true if the step has a sorted copy. Blueprint.Graph returns the
// compiled pipeline (the graph) of a plan, and nil for a plan that was only parsed from its stored
// form. No backfill is planned if the new plan has no graph.
//
// An operator of the graph is Keyed if it has state. It Unpacks if its readers see its table as a
// stream. It MakesFinal if it emits final rows. It MakesTable if its verb's results are a table, as
// with a join of tables. The verb last_row gives a table another key, and keeps the latest of the
// rows that share one.
//
// Most functions are methods of the planner in planner.go. Its list has the transitions, in which
// From is the stored name of a step, and To the new one. The field Backfill of the stored plan
// describes a backfill that is unfinished. That description has a version. It is set to
// backfill.SecondVersion if the backfill uses a feature that the first version lacks, so that a
// release without the feature refuses the checkpoint.
//
// In the following example, an edit changes the key of a count, so the stored counts are useless.
// The table shops still has all rows, so nothing is lost.
//
// Example:
//
//	sources: {shops: {topic: shops, format: json, table: true}}
//	operators:
//	- total: {from: shops, key: city, aggregate: {n: count()}}
//	+ total: {from: shops, key: country, aggregate: {n: count()}}
//	sinks: {out: {from: total, topic: out}}
//
// Transitions:
//
//	shops.rows: kept, its state is restored
//	total: computed, its state is computed from the stored rows of shops; its state is keyed by
//	      city, but the key is now country
//	total.rows: computed, its rows are replaced, and passed on once they are complete
//	out: computed, the topic out is rewritten from the rows of total, with a tombstone for each
//	      key without a result
//
// Package compile (../../doc.go) has the glossary.
package recompute
