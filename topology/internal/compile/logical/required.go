package logical

import "github.com/weirstream/weir/internal/facts/needed"

// Require returns the columns that each node needs. reads returns those that a node itself needs of an
// input. Every expression counts, even if nothing reads its result, because it may fail.
func (p *Plan) Require(reads func(n *Node, input int) needed.Columns) map[*Node]needed.Need {
	inputs := func(n *Node) []*Node { return n.Inputs }
	return needed.Walk(p.Nodes, inputs, func(n *Node, input int, results needed.Columns) needed.Columns {
		if n.Passes {
			return reads(n, input).Union(results)
		}
		return reads(n, input)
	})
}
