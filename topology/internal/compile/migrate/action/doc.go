// Package action has the instructions for restoring state after an edit of the pipeline. Weir first
// compares the plan in the checkpoint with the new one, and gives each step a list of actions. An
// action is only data: packages convert, inflight and setup carry it out during the restore.
//
// A List holds an action as a pointer exactly if its method effects has a pointer receiver. Use the
// same form with [Has] and [Get]. The sorted copy of a step gets only the types of actions that
// recompute/sorted_copies.go lists.
//
// If an edit adds a sum to an aggregate, for example, the step gets [Continue] to take over its
// state, [Migrate] to rewrite each entry, and [Regroup] in case the number of key groups changes.
//
// ../../doc.go defines "sorted copy".
package action
