// Package inspect answers questions about the steps of one plan, for the code that compares the
// plan in a checkpoint with an edited pipeline. A parameter called now is the new plan, which has
// the graph and the verbs. A step that is passed along with it may be from either plan.
//
// The comparison must not import the verbs. To learn whether a step has a TTL, for example,
// [HasTTL] decodes the step's description of its state, and calls the description's method
// for that question, if it has one.
//
// Many functions ignore an error from that decoding, because migrate.Compare reports it as a loss
// of the step's state. Blueprint.Graph is nil for a plan that was parsed and not compiled.
// Blueprint.Skipping walks upstream past the operators that meet a condition, and returns the
// sources and operators at which it stops.
//
// Package compile (../../doc.go) has the glossary.
package inspect
