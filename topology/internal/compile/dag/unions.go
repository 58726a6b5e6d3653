package dag

import "slices"

// The rows of a table do not show the branches of their Avro unions. Those travel with each change, in
// a header; see package traced. This file finds the sinks that need that header, and the way to them.

// CopiesUnions reports whether the named sink copies a union from a source through its input from.
func (g *Graph) CopiesUnions(sink, from string) bool {
	return slices.ContainsFunc(g.SinksBySubject(), func(k *SinkNode) bool {
		return k.Name == sink && g.copiesUnions(k, from)
	})
}

// CarryingUnions returns the set of streams that lead to a sink which copies a union.
func (g *Graph) CarryingUnions() map[string]bool {
	var inputs []string
	for _, k := range g.SinksBySubject() {
		for _, from := range k.From {
			if g.copiesUnions(k, from) {
				inputs = append(inputs, from)
			}
		}
	}
	return reachable(g.inputEdges(), inputs)
}

func (g *Graph) copiesUnions(k *SinkNode, from string) bool {
	return slices.ContainsFunc(g.Sources, func(s SourceNode) bool {
		return k.Encoding.CopiesUnionsOf(s.Name) && reachable(g.inputEdges(), []string{from})[s.Name]
	})
}
