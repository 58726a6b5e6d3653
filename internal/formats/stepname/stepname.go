// Package stepname reads the names of steps where no plan is at hand: in checkpoints, in dead letters
// and in the status of another instance. Code that has a plan uses topology.Step.Owner and Role.
//
// Releases have stored these names, so the rules must never change. The name of a source, an
// operator or a sink has no dot.
package stepname

import "strings"

// The suffixes that follow the name of an owner.
const (
	Combine  = ".combine"
	Decode   = ".decode"
	Deliver  = ".deliver"
	Encode   = ".encode"
	Merge    = ".merge"
	Order    = ".order"
	Rows     = ".rows"
	Sequence = ".sequence"
)

// Sorted follows the whole name of a step in the name of its copy, which serves the readers that
// need the order of time.
const Sorted = ".sorted"

// Split returns the source or operator that a step or a stream belongs to, and the rest of the name.
// The rest of a stream's name is its branch.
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

// DeliveringSink returns the sink of a service in the status. ok is false for an operator's service.
func DeliveringSink(service string) (sink string, ok bool) {
	return strings.CutSuffix(service, Deliver)
}
