// Package diff answers questions about the plan that a checkpoint has stored and the plan of an
// edited pipeline, and decides nothing. Throughout, the parameters before and now are those two
// plans, and was and is are their steps.
//
// Start with [Pair], which holds a stored step and its successor, and with [Paths], which tells
// whether the steps upstream or downstream have changed.
//
// Several files rely on these facts:
//
//   - Blueprint.Graph returns the compiler's graph of the pipeline (package dag). A checkpoint
//     does not store that graph, so it is nil for a plan that was parsed from a checkpoint.
//   - The field Mirrors of a step names the steps from whose stored rows its state is made.
//   - The field Copied of a step is true if the step has a sorted copy (see below).
//   - A plan describes a stored column as a pair of its name and its type.
//   - A keyed.Reshaping converts stored rows to their new columns.
//
// Package compile (../../doc.go) has the glossary.
package diff
