package setup

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
)

// The rules that turn a key into bytes have two versions; see dag/key_rules.go. A count that has
// stored {"b":2,"a":1} under the old rules would not find it as {"a":1,"b":2}.
//
// An operator that starts empty asks for the new rules. The exception is a basic plan
// (topology.NewBasicPlan), which has only the old rules, because its digest must not change. An
// operator also keeps the old rules if it shares a key expression with one that has them.

// KeepKeyForms makes each operator that continues with stored state compute its keys as that state
// has them. It must be called before any step is built.
func KeepKeyForms(r *dag.KeyRules, transitions decision.List) {
	// The callback reports whether the operator asks for the new rules, which are CanonicalKeyForm.
	r.Choose(func(operator string) bool {
		t := transitions.Continued(operator)
		if t == nil {
			return !r.Basic
		}
		return t.KeyForm() == blueprint.CanonicalKeyForm
	})
}
