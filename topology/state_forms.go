package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/migrate"
)

// ChooseStateForms makes each operator that continues with stored state keep the form of that state.
// The other operators start in form 2 if they have it and mayStart is true. Without this call, all
// operators have form 1. It must be called before any step is built.
func (p *Plan) ChooseStateForms(transitions []Transition, mayStart bool) {
	migrate.ChooseStateForms(p.inner(), transitions, mayStart)
}

// SecondForms names the operators with state form 2. Release 049076b cannot run the plan unless the
// result is empty.
func (p *Plan) SecondForms() []string { return slices.Clone(p.inner().Forms().Second) }

// SetSecondForms makes p keep state like the plan whose SecondForms are given. It must be called
// before any step is built.
func (p *Plan) SetSecondForms(operators []string) {
	p.inner().ChooseSecondForms(func(operator string) bool { return slices.Contains(operators, operator) })
}

// KafkaKeys names the steps that continue to store the rows of a source under their Kafka keys,
// although the source has a primary_key.
func (p *Plan) KafkaKeys() []string { return slices.Clone(p.inner().Forms().KafkaKeys) }

// SetKafkaKeys makes p store rows like the plan whose KafkaKeys are given. It must be called before
// any step is built.
func (p *Plan) SetKafkaKeys(steps []string) { p.inner().Forms().KafkaKeys = slices.Clone(steps) }

// ContinuesSecondForm reports whether an operator continues with stored state in form 2.
func ContinuesSecondForm(transitions []Transition) bool {
	return migrate.ContinuesSecondForm(transitions)
}

// ChooseExactSums makes the running aggregates without stored float sums round only their results, if
// mayStart is true. The others continue as they began. It must be called before any step is built.
func (p *Plan) ChooseExactSums(transitions []Transition, mayStart bool) {
	migrate.ChooseExactSums(p.inner(), transitions, mayStart)
}

// ExactSums names the operators that ChooseExactSums has chosen. Release 23b9540 cannot read the
// checkpoints of the plan unless the result is empty.
func (p *Plan) ExactSums() []string { return slices.Clone(p.inner().Forms().ExactSums) }

// SetExactSums makes p add floats like the plan whose ExactSums are given. It must be called before
// any step is built.
func (p *Plan) SetExactSums(operators []string) {
	p.inner().Forms().ExactSums = slices.Clone(operators)
}

// ContinuesExactSums reports whether an operator continues with stored exact sums.
func ContinuesExactSums(transitions []Transition) bool {
	return migrate.ContinuesExactSums(transitions)
}
