// Package action has the types in which a comparison tells a restore what to do for a step. An
// action is data: packages convert, inflight and setup carry it out.
//
// A List holds an action as a pointer exactly if its method effects has a pointer receiver. Use the
// same form with [Has] and [Get]. The sorted copy of a step gets only the types of actions that
// recompute/sorted_copies.go lists.
package action
