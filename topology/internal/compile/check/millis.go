package check

import "github.com/weirstream/weir/topology/internal/compile/written"

// offerMillis sets Graph.InMillis, unless that form does not compile.
func (c *compilation) offerMillis() {
	for g := c.graph; g != nil; g = g.Reordered {
		g.DigitsMatter = c.spec.InMillis != nil
	}
	spec, ok := written.InForm(c.spec, c.spec.InMillis)
	if !ok {
		return
	}

	c.graph.InMillis, _ = Compile(c.graph.Verbs, spec, c.schemas)
	for g := c.graph.InMillis; g != nil; g = g.Reordered {
		g.IsInMillis = true
	}
}
