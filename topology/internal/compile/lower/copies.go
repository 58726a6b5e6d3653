package lower

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// The changes on the way to a copy include the deletions of unknown keys; see dag/copies.go. Any other
// map or filter drops those by itself. The remaining readers share a step that does:
//
//	orders.rows -+-> copy-select -> sink copy
//	             +-> orders.known -> totals

// withoutUnknownDeletions returns s, the stream called from, for a reader that is no copy.
func (p *planner) withoutUnknownDeletions(from string, s *stream) *stream {
	// A basic plan must keep its steps, because stored revisions have its digest.
	if !s.unknownDeletions || !p.full {
		return s
	}

	name := from + ".known"
	if p.streams[name] == nil {
		known := p.append(s, physical.Step{
			Name: name, Owner: p.plan.Steps[s.origins[0].index].Owner, Role: dag.RoleMain,
			Does: "drop the deletions of unknown keys",
			New: func(ctx dag.OperatorContext) (verb.Operator, error) {
				return step.NewEach(change.DropUnknownDeletions{}, ctx.Reject), nil
			},
		})
		known.unknownDeletions, p.streams[name] = false, known
	}
	return p.streams[name]
}
