// Package setup adapts a new plan to the state that it restores from a checkpoint. It carries out
// the actions of package action that concern the plan's watermarks, cutoffs, key forms and
// shortcuts.
//
// These change no stored entry. They make the new plan behave as its state expects: a join that has
// skipped rows keeps that shortcut, for example, and a new source does not reopen closed windows.
//
// The package uses these terms; ../../doc.go has more:
//   - A transition (decision.Transition) tells what an edit does to one step. From names the stored
//     step, and To the new one. The step continues if it keeps its state. The actions of a
//     transition are its instructions for the restore.
//   - A shortcut is an optimization that changes what an operator stores; see dag/shortcuts.go.
//   - A star is a shortcut for the foreign-key joins of one table, which then store its rows
//     only once.
//   - A top is the verb that keeps the first N rows of each key.
//   - The stage Rows of a source or an operator stores its results as a table.
//   - A backfill scans stored tables to compute new or changed operators and sinks again.
package setup
