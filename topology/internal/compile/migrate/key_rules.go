package migrate

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// KeepKeyForms makes each operator that continues with stored state compute its keys as that state
// has them. It must be called before any step is built.
func KeepKeyForms(r *dag.KeyRules, transitions []Transition) {
	r.Choose(func(operator string) bool {
		i := slices.IndexFunc(transitions, func(t Transition) bool { return t.To == operator && t.continues })
		if i < 0 {
			return !r.Basic
		}
		return transitions[i].keyForm == blueprint.CanonicalKeyForm
	})
}

// KeyFormNotes returns a change for each operator that continues with key form 0 where that form
// may matter. No state is lost by them.
func KeyFormNotes(g *dag.Graph, transitions []Transition) []Change {
	var notes []Change
	for _, t := range transitions {
		if o := g.Operator(t.To); t.continues && t.keyForm != blueprint.CanonicalKeyForm && len(g.KeySources(o)) > 0 {
			notes = append(notes, Change{Operator: t.To, Fate: verb.Kept, Reason: "its keys stay in key form 0, in which " +
				"objects are compared by their text and numbers with a point are rounded to floats"})
		}
	}
	return notes
}

// otherKeyForm objects to state in key form 1 that a respelled key would put under the rules of form 0.
// The form matters for value.shop even if shop is declared as a string, and operators that share such an
// expression must all have one form.
func (c *comparison) otherKeyForm() objection {
	rules := dag.KeyRules{Graph: blueprint.GraphOf(c.now)}
	if !c.respelledKeys || rules.Graph == nil {
		return func(operatorPair, *Transition) string { return "" }
	}
	KeepKeyForms(&rules, c.list)
	return func(_ operatorPair, t *Transition) string {
		o := rules.Graph.Operator(t.To)
		if o == nil || t.keyForm != blueprint.CanonicalKeyForm || slices.Contains(rules.Canonical, t.To) ||
			len(rules.Graph.KeySources(o)) == 0 {
			return ""
		}
		return "its state has key form 1, and it now shares a key expression with an operator of key form 0; " +
			"write the key as before"
	}
}
