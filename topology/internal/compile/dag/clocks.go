package dag

import "slices"

// Orders are joined with payments, and a window counts the pairs. The pairs have the due times of
// the orders, so Lineage.Sources names only those. But the watermark of the window is the lower of
// both. This file finds the sources that make up the watermark of each stream.

// clock tells where the watermark and the front of a stream come from.
type clock struct {
	// sources names the sources whose watermarks the stream combines.
	sources []string
	// held names those of them that have passed a step which keeps its front at its watermark, as a
	// window does. No step downstream can then release its records while such a source is quiet.
	held []string
}

// clocks has the clock of each stream with event time, by name.
type clocks map[string]clock

// ofInput returns the clock of all inputs of o together.
func (c clocks) ofInput(o *OperatorNode) (all clock) {
	for _, name := range o.timeInputs() {
		all = clock{sources: Union(all.sources, c[name].sources), held: Union(all.held, c[name].held)}
	}
	return all
}

func (g *Graph) findClocks() clocks {
	found, strict := clocks{}, g.findStrictStreams()
	for i := range g.Sources {
		s := &g.Sources[i]
		c := clock{sources: []string{s.Name}}
		if s.Ordering.Rows.Sorts && strict[s.Name] {
			c.held = c.sources
		}
		found[s.Name] = c
	}

	for i := range g.Operators {
		o := &g.Operators[i]
		c := found.ofInput(o)
		if o.Closes() || o.sortsByTime() && strict[o.Name] {
			c.held = c.sources
		}
		if o.Out.Timed {
			found[o.Name] = c
		}
	}
	return found
}

// findStrictStreams returns the names of the streams for which a record can be too late, in their own
// operator or downstream. Their steps follow only the watermark; see pace.Step.Settles.
func (g *Graph) findStrictStreams() map[string]bool {
	strict := map[string]bool{}
	for i := range slices.Backward(g.Operators) {
		o := &g.Operators[i]
		strict[o.Name] = strict[o.Name] || o.In.Timed && !o.isFlexible()
		for _, name := range o.timeInputs() {
			strict[name] = strict[name] || strict[o.Name]
		}
	}
	return strict
}
