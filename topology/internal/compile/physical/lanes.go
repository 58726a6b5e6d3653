package physical

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// hasLanes reports whether a target is the keyed step of a lookup with lanes, or its sorted copy.
func (p *Plan) hasLanes(t Target) bool {
	if t.Kind != ToStep || t.Index < 0 || p.Steps[t.Index].Role != dag.RoleVerb {
		return false
	}
	return slices.ContainsFunc(p.shortcuts, func(s *dag.Shortcut) bool {
		return s.Operator == p.Steps[t.Index].Owner.Name && s.Skips != nil && s.Skips.InLanes
	})
}
