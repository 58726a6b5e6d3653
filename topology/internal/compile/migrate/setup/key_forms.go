package setup

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
)

// KeepKeyForms makes each operator that continues with stored state compute its keys as that state
// has them. It must be called before any step is built.
func KeepKeyForms(r *dag.KeyRules, transitions decision.List) {
	r.Choose(func(operator string) bool {
		t := transitions.Continued(operator)
		if t == nil {
			return !r.Basic
		}
		return t.KeyForm() == blueprint.CanonicalKeyForm
	})
}
