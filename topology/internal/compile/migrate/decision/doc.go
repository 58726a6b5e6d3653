// Package decision holds the results of comparing the plan in a checkpoint with an edited pipeline.
// The result for one step is called its transition, and tells whether the step keeps its state. The
// comparison has several phases, and each may revise the transitions. A phase reports a loss of
// state through Transition.Lose or Transition.GiveUp, which take the name of the broken rule.
//
// A [Comparison] has one [Transition] for each step. A transition has a [Change] for each line that
// the user reads, such as "total: kept, its state is restored", and the actions for the restore.
//
// # Terms
//
// These terms recur here. Package compile (../../doc.go) explains further ones.
//
//	backfill     A recomputation: the job scans stored tables, which is to send their rows again, to
//	             compute new or changed readers (package recompute).
//	reader       An operator or a sink that takes the results of a source or an operator.
//	entry        One key and value in the stored state of a step.
//	shortcut     An optimization that changes what an operator stores (package shortcut). A plan
//	             offers shortcuts, and a job takes some of them.
//	sorted copy  A second run of a step, with its own state, for the readers that need the order of
//	             time. The original gives the other readers their results at once.
//	queue        The part of a step's state that has its timers and its waiting records, which are
//	             the input records that the step has yet to process.
package decision
