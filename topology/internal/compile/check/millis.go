package check

import "github.com/weirstream/weir/topology/internal/compile/written"

// offerMillis sets Graph.InMillis, unless that form does not compile.
func (c *compilation) offerMillis() {
	for _, g := range inAllOrders(c.graph) {
		g.DigitsMatter = c.spec.InMillis != nil
	}
	spec, ok := written.InForm(c.spec, c.spec.InMillis)
	if !ok {
		return
	}

	c.graph.InMillis, _ = Compile(c.graph.Verbs, spec, c.schemas)
	for _, g := range inAllOrders(c.graph.InMillis) {
		g.IsInMillis = true
	}
}
