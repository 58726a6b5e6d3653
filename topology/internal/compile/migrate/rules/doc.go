// Package rules tells whether the stored state of each step fits the new pipeline. state_fits.go
// compares the state and the key. Each further rule is in a file named after it, and can overrule
// that verdict. If the state does not fit, package recompute may still be able to compute it again
// from stored tables.
//
// Package migrate tells how to add a rule. A rule returns the reason for a refusal, or "".
//
// The field Mirrors of a step names the stored tables that it reads. Copied is true if the step has
// a sorted copy. blueprint.GraphOf is nil for a plan that was parsed and not compiled.
// Transition.Inputs has a keyed.Reshaping for each input, which converts stored rows to their new
// columns.
//
// The example below shows a refused edit, with the removed line marked - and the added one +. The
// stored counts by shop cannot become counts by city. Nor can they be computed again, because the
// input is a stream, whose rows are not stored. ../testdata/rules has such an edit for each rule.
//
// Example:
//
//	sources: {orders: {topic: orders, format: json}}
//	operators:
//	- total: {from: orders, key: shop, aggregate: {n: count()}}
//	+ total: {from: orders, key: city, aggregate: {n: count()}}
//	sinks: {out: {from: total, topic: out}}
//
// Transitions:
//
//	total: incompatible, its state is keyed by shop, but the key is now city
//
// # Terms
//
// These terms recur here. Package compile (../../doc.go) explains further ones.
//
//	transition   What an edit does to one step (package decision). The step continues if it keeps
//	             its state. From is its stored name, and To its new one.
//	verdict      A transition that a later rule or phase may still overrule.
//	graph        The compiled form of a pipeline (package dag). A plan that was parsed has none.
//	owner        The operator or source that a step belongs to: total for total.rows.
//	stage        A step with state that the compiler adds around a verb. Order sorts the input by
//	             time, and Rows stores the results as a table.
//	reader       An operator or a sink that takes the results of a source or an operator.
//	side         The left or the right input of a join. Other verbs have only the left side.
//	backfill     A recomputation: the job scans stored tables and sends their rows again, so that
//	             new or changed readers can be computed from them (package recompute).
//	top          The verb that keeps the first N rows of each key. SQL's ROW_NUMBER becomes a top.
//	meaning      Of a key: its expression in terms of source fields. If a map upstream computes the
//	             field shop as lower(store), then the key shop means lower(store).
//	shortcut     An optimization that changes what an operator stores (package shortcut). A plan
//	             offers shortcuts, and a job takes some of them.
//	sorted copy  A second run of a step, with its own state, for the readers that need the order of
//	             time. The original gives the other readers their results at once.
//	queue        The part of a step's state that has its timers and its waiting records, which are
//	             the input records that the step has yet to process.
package rules
