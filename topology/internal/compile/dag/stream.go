package dag

// Stream is what is known about the results of a source or an operator, besides their format.Shape.
// Each fact is derived once from the facts of the neighboring streams. Do not compute such a fact
// by walking every path through the graph: each split followed by a merge doubles the number of
// paths, so that would take exponential time.
type Stream struct {
	Lineage  Lineage
	Demand   Demand
	Pace     Pace
	Ordering Ordering
	// Unvalidated is true if the stream may carry values of a JSON source that no step has validated.
	Unvalidated bool
}

// Source returns the source with the given name, or nil.
func (g *Graph) Source(name string) *SourceNode {
	for i := range g.Sources {
		if g.Sources[i].Name == name {
			return &g.Sources[i]
		}
	}
	return nil
}

// Operator returns the operator with the given name, or nil.
func (g *Graph) Operator(name string) *OperatorNode {
	if i := g.positions[name]; i < len(g.Operators) && g.Operators[i].Name == name {
		return &g.Operators[i]
	}
	for i := range g.Operators {
		if g.Operators[i].Name == name {
			return &g.Operators[i]
		}
	}
	return nil
}

// Stream returns the stream with the given name. An unknown name, which package check reports,
// gives an empty one.
func (g *Graph) Stream(name string) *Stream {
	if s := g.Source(name); s != nil {
		return &s.Stream
	}
	if o := g.Operator(name); o != nil {
		return &o.Stream
	}
	return new(Stream)
}
