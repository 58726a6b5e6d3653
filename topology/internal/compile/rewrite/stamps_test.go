package rewrite

import (
	"testing"

	"github.com/weirstream/weir/topology/internal/compile/logical"
)

func TestNoStampIsLentUpstreamOfAnExtension(t *testing.T) {
	var p logical.Plan
	add := func(name string, op logical.Op, inputs ...*logical.Node) *logical.Node {
		return p.Add(logical.Node{Name: name, Op: op, Inputs: inputs})
	}
	shared := add("shared", logical.Order, add("source", logical.Scan))
	add("beside", logical.Aggregate, shared)
	add("behind", logical.Order, add("custom", logical.Extension, add("filter", logical.Filter, shared)))
	lendStamps(&p)
	for _, n := range p.Nodes {
		if want := n.Name == "beside" || n.Name == "behind"; n.Marks.LendsStamps != want {
			t.Errorf("%s: LendsStamps is %t", n.Name, !want)
		}
	}
}
