package check

import "github.com/weirstream/weir/topology/internal/compile/written"

// A job that began with plan version 0 has cut each TIMESTAMP(6) to milliseconds. It has such
// values in its state and its keys, so it must go on cutting them. For a script with such columns,
// the SQL front end provides a second form of the pipeline, which cuts them. This file compiles
// that form, and topology.GraphFor selects it for those jobs.

// offerMillis sets Graph.InMillis to the graph that cuts timestamps, if the script has such a form
// and it compiles. Either graph may have alternatives, such as one with reordered joins.
// inAllOrders returns a graph together with its alternatives, which must all get the same flags.
func (c *compilation) offerMillis() {
	// DigitsMatter notes that the script has a second form, even if that form turns out to be
	// unusable.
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
