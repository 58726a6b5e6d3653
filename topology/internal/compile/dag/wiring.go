package dag

import "cmp"

// A Go program may change a compiled graph through its public fields, as by giving a sink another
// From. The derived facts would then be stale: a column might be dropped although the sink now
// needs it. Package topology compares the Wiring with that at compile time, and calls Rewire if it
// differs.

// Wiring lists the public fields of g that the facts about streams and the optimizer's rules depend
// on. The elements are comparable.
func (g *Graph) Wiring() (wiring []any) {
	add := func(from []string, fields ...any) {
		wiring = append(wiring, fields...)
		for _, name := range from {
			wiring = append(wiring, name)
		}
	}
	for i := range g.Sources {
		s := &g.Sources[i]
		add(nil, s.node, s.Name, s.Shape.Format, s.Time == nil, s.OnError.Policy, policyOf(s.OnLate))
	}
	for i := range g.Operators {
		o := &g.Operators[i]
		add(o.From, o.node, o.Name, o.Key, o.Keyed, policyOf(o.OnError))
	}
	for i := range g.Sinks {
		add(g.Sinks[i].From, g.Sinks[i].node)
	}
	return wiring
}

// Redescribed reports whether a Go program has replaced the description of o (Does), and that of
// its key. Only those texts then tell what the operator computes. A node without a Spec, such as
// one that the program has built, has no compiled description to compare with.
func (o *OperatorNode) Redescribed() (does, key bool) {
	if o.Spec == nil {
		return true, o.KeyedBy != ""
	}
	// o.node is the node as it was compiled, if o was made from a public view; see views.go.
	compiled := cmp.Or(o.node, o)
	return o.Does != compiled.Does, o.KeyedBy != compiled.KeyedBy || o.KeyMeans != compiled.KeyMeans
}

// policyOf returns the policy of p as a comparable value, or nil for nil.
func policyOf(p *ErrorPolicy) any {
	if p == nil {
		return nil
	}
	return p.Policy
}

// Rewire derives the facts about streams again after a change of the Wiring. It discards the
// decisions of the optimizer's rules (Marks and Shortcuts), because they hold only for the graph as
// it was compiled.
func (g *Graph) Rewire() {
	sources, operators := g.Sources, g.Operators
	g.Sources, g.Operators, g.Marks, g.Edited = nil, nil, nil, true
	g.Shortcuts = nil
	for _, s := range sources {
		s.Stream = Stream{}
		g.AddSource(s)
	}
	for _, o := range operators {
		o.Stream, o.KeyValidation, o.VerbValidation = Stream{}, ValidateNone, ValidateNone
		// These fields hold decisions of the optimizer too.
		o.Pairing, o.NetColumns, o.PrunedOutput, o.Subtotals = nil, nil, nil, nil
		g.AddOperator(o)
	}
	g.Complete()
}
