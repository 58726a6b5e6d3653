package topology

import "github.com/weirstream/weir/topology/internal/compile/migrate"

// ChooseStateForms makes each operator that continues with stored state keep the form of that state.
// The other operators start in form 2 if they have it and mayStart is true. Without this call, all
// operators have form 1. It must be called before any step is built. [Plan.ChooseFeatures] includes it.
func (p *Plan) ChooseStateForms(transitions []Transition, mayStart bool) {
	migrate.SecondForms().Choose(p.inner(), transitions, mayStart)
	migrate.KafkaKeys().Choose(p.inner(), transitions, mayStart)
}

// SecondForms names the operators with state form 2. Release 049076b cannot run the plan unless the
// result is empty.
func (p *Plan) SecondForms() []string { return migrate.SecondForms().Uses(p.inner()) }

// SetSecondForms makes p keep state like the plan whose SecondForms are given. It must be called
// before any step is built.
func (p *Plan) SetSecondForms(operators []string) {
	migrate.SecondForms().Set(p.inner(), operators)
}

// ContinuesSecondForm reports whether an operator continues with stored state in form 2.
func ContinuesSecondForm(transitions []Transition) bool {
	return migrate.SecondForms().Continues(transitions)
}
