package topology

import (
	"github.com/weirstream/weir/topology/internal/compile/migrate/convert"
	"github.com/weirstream/weir/topology/internal/compile/migrate/setup"
)

// StateFeature is a way to store state that the pipeline file does not determine, and that is
// chosen when an attempt starts. A join can take a shortcut that stores less, for example, but only
// if it starts empty, or if its stored state was built with that shortcut. An operator therefore
// keeps the features of its stored state.
//
// A new plan has no features. It must get them, from [Plan.ChooseFeatures] or [Plan.SetFeatures],
// before any step is built.
type StateFeature string

// The features. Instances exchange these names.
const (
	// FeatureKafkaKeys keeps the rows of a source with a primary_key under their Kafka keys. Only
	// stored state can have it.
	FeatureKafkaKeys StateFeature = "kafka_keys"
	// FeatureShortcuts stands for the optimizer's rules that change what is stored.
	FeatureShortcuts StateFeature = "shortcuts"
	// FeatureJoinOrder marks a plan whose joins run in another order than they are written in. A
	// plan gets it from its graph; see [GraphFor] and [GraphWith].
	FeatureJoinOrder StateFeature = "join_order"
	// FeatureMillis marks a plan whose timestamps keep only milliseconds. It too comes from the graph.
	FeatureMillis StateFeature = "millis"
	// FeatureKeyOrder marks a plan whose lookups keep the order of declared keys. It too comes from the graph.
	FeatureKeyOrder StateFeature = "key_order"
)

// stateFeatures is in the order in which a plan gets the features.
var stateFeatures = []struct {
	name StateFeature
	setup.Feature
}{
	{FeatureKafkaKeys, setup.KafkaKeys()},
	{FeatureShortcuts, setup.Shortcuts()},
}

// ChooseFeatures gives each operator the features of its stored state. An operator that starts empty
// gets those for which mayStart is true. The call may replace the steps of p.
func (p *Plan) ChooseFeatures(transitions []Transition, mayStart func(StateFeature) bool) {
	for _, f := range stateFeatures {
		f.Choose(p.inner(), transitions, mayStart(f.name))
	}
}

// PrepareForInFlight gives p the stored features on which its destinations for in-flight records
// depend. Joins that run as a star exchange other records than a chain of joins does, so their stored
// records fit only a plan that has the star too. [Plan.ChooseFeatures] must follow.
func PrepareForInFlight(p *Plan, transitions []Transition) {
	setup.KeepStars(p.inner(), transitions)
}

// Features returns the features that p uses, each with a list of names that tell where or how p
// uses it, such as the names of operators.
func (p *Plan) Features() map[StateFeature][]string {
	features := map[StateFeature][]string{}
	for _, f := range stateFeatures {
		if uses := f.Uses(p.inner()); len(uses) > 0 {
			features[f.name] = uses
		}
	}
	if rules := p.inner().KeyRules(); rules != nil && rules.Graph.JoinOrder != "" {
		features[FeatureJoinOrder] = []string{rules.Graph.JoinOrder}
	}
	if rules := p.inner().KeyRules(); rules != nil && rules.Graph.IsInMillis {
		features[FeatureMillis] = []string{"timestamps"}
	}
	if rules := p.inner().KeyRules(); rules != nil && rules.Graph.OrderedLookups != nil {
		features[FeatureKeyOrder] = rules.Graph.OrderedLookups
	}
	return features
}

// SetFeatures gives p the Features of another plan. It leaves the features that the map lacks unchanged.
func (p *Plan) SetFeatures(features map[StateFeature][]string) {
	for _, f := range stateFeatures {
		if uses, given := features[f.name]; given {
			f.Set(p.inner(), uses)
		}
	}
}

// StoredAs returns the step under whose name a checkpoint has the entries of t. That is t.From, unless
// the operator has shared the state of another and now needs its own.
func StoredAs(t *Transition) string { return convert.StoredAs(t) }

// HasEntries reports whether a checkpoint has entries for the stored step of t. They may be under
// the names of several steps, as when an earlier plan version divides the work differently. holds
// tells whether the checkpoint has entries under one name.
func HasEntries(t *Transition, holds func(step string) bool) bool {
	return convert.HasEntries(t, holds)
}
