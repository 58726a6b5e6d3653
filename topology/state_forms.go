package topology

import (
	"github.com/weirstream/weir/topology/internal/compile/migrate"
	"github.com/weirstream/weir/topology/internal/compile/migrate/setup"
)

// ChooseStateForms decides which sources with a primary_key go on storing their rows under their
// Kafka keys, as their stored state does ([FeatureKafkaKeys]). [Plan.ChooseFeatures] makes such a
// choice for all features of state, and explains mayStart.
func (p *Plan) ChooseStateForms(transitions []Transition, mayStart bool) {
	setup.KafkaKeys().Choose(p.inner(), migrate.Decisions(transitions), mayStart)
}

// SecondForms returns nil.
//
// Deprecated: Each operator has one state form, to which a restore converts.
func (p *Plan) SecondForms() []string { return nil }

// SetSecondForms has no effect.
//
// Deprecated: Each operator has one state form, to which a restore converts.
func (p *Plan) SetSecondForms([]string) {}

// ContinuesSecondForm reports false.
//
// Deprecated: Each operator has one state form, to which a restore converts.
func ContinuesSecondForm([]Transition) bool { return false }
