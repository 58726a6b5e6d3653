package rewrite

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/logical"
)

// lendStamps marks the nodes whose results reach no code that may keep a stamp beyond its batch. That
// is true for most nodes, so the plan does not list them.
func lendStamps(p *logical.Plan) {
	kept := map[*logical.Node]bool{}
	for _, n := range slices.Backward(p.Nodes) {
		n.Marks.LendsStamps = !kept[n] && n.Op != logical.Extension && !n.Async
		for _, in := range n.Inputs {
			kept[in] = kept[in] || !n.Marks.LendsStamps
		}
	}
}
