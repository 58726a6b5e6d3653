// Package diff answers questions about the plan that a checkpoint has stored and the plan of an
// edited pipeline, and decides nothing. Throughout, the parameters before and now are those two
// plans, and was and is are their steps.
//
// Start with [Pair], which holds a stored step and its successor, and with [Paths], which tells
// whether the steps upstream or downstream have changed.
//
// Several facts about a blueprint recur. Only a plan that was just compiled has a graph, so
// blueprint.GraphOf is nil for a parsed one. The field Mirrors of a step names the steps from whose
// stored rows its state is made. Copied is true if it has a sorted copy. A stored column is a pair
// of its name and its type. A keyed.Reshaping converts stored rows to their new columns.
package diff
