// Package action has the types in which a comparison tells a restore what to do for a step. An
// action is data: packages convert, inflight and setup carry it out.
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
