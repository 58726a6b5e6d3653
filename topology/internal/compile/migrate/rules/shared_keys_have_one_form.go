package rules

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/setup"
)

// The rules that turn a key into bytes have two versions, the key forms 0 and 1. An operator keeps
// the form in which its stored keys were written, and so do the expressions upstream that feed its
// key; see dag/key_rules.go. Suppose that one map feeds an old operator with form 0 and a newer one
// with form 1. That works while its expression gives the same bytes under both rules. If an edit
// writes the expression in another way, it may have to run under form 0, and the newer operator
// could then miss its stored keys.
//
// ../../doc.go defines "key form".

// SharedKeysHaveOneForm refuses state in key form 1 (CanonicalKeyForm) that a respelled key would
// put under the rules of form 0. To respell is to write the same key in another way, as value.shop
// for shop.
//
// For example, if shop is declared as a string, the key shop has the same bytes in both forms, so
// operators of both forms can use it. The key value.shop depends on the form even then. If one of
// the operators that share it has form 0, all get form 0.
func (r OnInputs) SharedKeysHaveOneForm(p diff.Pair, t *decision.Transition) string {
	g := p.Now.Graph()
	if !r.respelledKeys || g == nil || t.KeyForm() != blueprint.CanonicalKeyForm {
		return ""
	}
	// KeySources lists the expressions behind the step's key whose results depend on the form. If
	// there are none, its keys are the same in both forms.
	if o := g.Operator(t.To); o == nil || len(g.KeySources(o)) == 0 {
		return ""
	}

	// Choose the forms as the restore would, from the verdicts before the rules of OnInputs
	// (initial). Canonical lists the operators that get form 1.
	forms := dag.KeyRules{Graph: g}
	setup.KeepKeyForms(&forms, r.initial)
	if slices.Contains(forms.Canonical, t.To) {
		return ""
	}
	return "it now has the same key as an operator whose keys an earlier release has stored in another encoding; " +
		"write the key as before"
}
