// Package physical is the plan that subtasks run: chains, steps and edges. Package lower builds it.
//
// Start with [Plan]. The comment of package lower shows one. The files destination*.go concern
// in-flight records: a checkpoint stores those under the name of the step that was to get them, and
// a restore must find that step again, perhaps in an edited plan.
//
// The package uses these terms; ../doc.go has more:
//   - An in-flight record is one that was between two steps when a checkpoint was taken.
//   - A reader of a stream is an operator or a sink that takes its records.
//   - The stage Rows of a source or an operator stores its results as a table.
//   - A backfill scans such tables after an edit, to compute new or changed readers again.
//   - A lookup is a join that adds the current row of a table to each record of a stream.
//   - A sorted copy is a second run of some steps for the readers that need the order of time.
//   - A shortcut is an optimization that changes what an operator stores; see dag/shortcuts.go.
//   - A blueprint is the description of a pipeline that checkpoints store.
package physical
