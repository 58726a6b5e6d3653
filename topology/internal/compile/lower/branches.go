package lower

import (
	"github.com/weirstream/weir/topology/internal/compile/check"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// A verb with branches emits all results into one stream, each marked with its branch. Each output
// is then a step that selects its own:
//
//	split -+-> split.main   the results without a branch
//	       +-> split.large  those of the branch large

// allResults returns the key in planner.streams of an operator's results for all its outputs.
func allResults(operator string) string { return operator + "." }

// mainOutput returns the results of o that go to no branch. The mark is the record's field Side,
// which is 0 for those. If o has branches, mainOutput also saves all, the unsplit stream, for their
// steps.
func (p *planner) mainOutput(o *dag.OperatorNode, all *stream) *stream {
	if len(o.Compiled.Branches) == 0 {
		return all
	}
	p.streams[allResults(o.Name)] = all
	return p.append(all, physical.Step{
		Name: o.Name + ".main", Role: dag.RoleMain, Does: "take the results without a branch", New: check.SelectSide(0),
	})
}

// branch adds the step that selects one branch, such as split.large. The graph has a node o for
// each branch, whose only input is the operator that has the branch.
func (p *planner) branch(o *dag.OperatorNode) {
	s := p.append(p.streams[allResults(o.From[0])], physical.Step{
		Name: o.Name, Role: dag.RoleBranch, Does: o.Does, New: o.New, EventTime: o.Out.Timed,
	})
	p.streams[o.Name] = p.results(o, s)
}
