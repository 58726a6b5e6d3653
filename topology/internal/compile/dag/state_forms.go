package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/verb"
)

// twoForms is a verb.State that can also be stored in form 2, which release 049076b cannot read.
// A compiled verb describes form 1, so the form is no part of a pipeline's revision.
type twoForms interface {
	// SecondForm describes the same state in form 2. It returns nil if this state has only form 1.
	SecondForm() verb.State
}

// SecondForm describes state in form 2, or returns nil if it has only form 1.
func SecondForm(state verb.State) verb.State {
	if s, ok := state.(twoForms); ok {
		return s.SecondForm()
	}
	return nil
}

// StateForms tells the steps of a plan in which form they keep their state.
type StateForms struct {
	// Second names the operators with form 2.
	Second []string
	// KafkaKeys names the steps that store the rows of a source under their Kafka keys, although the
	// source has a primary_key.
	KafkaKeys []string
	// ExactSums names the running aggregates that round only the results of their float sums.
	ExactSums []string
}

// isSecond reports whether an operator has form 2. A nil receiver has no such operator.
func (f *StateForms) isSecond(operator string) bool {
	return f != nil && slices.Contains(f.Second, operator)
}

// hasExactSums is isSecond for ExactSums.
func (f *StateForms) hasExactSums(operator string) bool {
	return f != nil && slices.Contains(f.ExactSums, operator)
}
