package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// OffsetUsers names the sources and operators that read the offsets of records, and the services that
// get them in the IDs of events. The command that moves a source to other offsets uses the list to
// warn of risks for them.
func OffsetUsers(g *Graph) (names []string) {
	inner := g.inner()
	for i := range inner.Sources {
		if s := &inner.Sources[i]; s.Decoding.StoresOffsets() {
			names = append(names, s.Name)
		}
	}

	reads := func(p *expression.Program) bool { return p != nil && slices.Contains(p.Names(), "offset") }
	for i := range inner.Operators {
		o := &inner.Operators[i]
		inVerb := slices.ContainsFunc(o.Expressions, func(e dag.VerbExpression) bool { return reads(e.Program) })
		if inVerb || o.Key != nil && reads(o.Key.Program) {
			names = append(names, o.Name)
		}
	}

	for _, s := range g.Services() {
		names = dag.AppendNew(names, s.Name)
	}
	return names
}
