// Package stepname reads the names of steps where no plan is at hand: in checkpoints, in dead letters
// and in the status of another instance. Code that has a plan uses topology.Step.Owner and Role.
//
// Releases have stored these names, so the rules must never change. The name of a source, an
// operator or a sink has no dot. The name of a step is thus that of its owner, the source, operator
// or sink that it belongs to, and optionally a suffix that begins with a dot, as in totals.order.
package stepname

import "strings"

// The suffixes that follow the name of an owner.
const (
	Ask      = ".ask"
	Combine  = ".combine"
	Decode   = ".decode"
	Deliver  = ".deliver"
	Encode   = ".encode"
	Merge    = ".merge"
	Order    = ".order"
	Rows     = ".rows"
	Sequence = ".sequence"
)

// Sorted marks the copy of a step that serves the operators which need their input in event-time
// order. It is appended to the whole name of the original step, including any suffix.
const Sorted = ".sorted"

// Split cuts the name of a step or a stream at its first dot: totals.order gives totals and order.
// For a stream, rest names the branch, which is one of several outputs of the operator.
func Split(name string) (owner, rest string) {
	owner, rest, _ = strings.Cut(name, ".")
	return owner, rest
}

// Owner returns the first result of Split.
func Owner(name string) string {
	owner, _ := Split(name)
	return owner
}

// WithOwner returns the name that a step has after its operator was renamed to owner.
func WithOwner(name, owner string) string { return owner + name[len(Owner(name)):] }

// DeliveringSink takes the name under which the status lists an external service. If a sink delivers
// to that service, the name is SINK.deliver, and the result is the sink's name. ok is false if an
// operator calls the service.
func DeliveringSink(service string) (sink string, ok bool) {
	return strings.CutSuffix(service, Deliver)
}
