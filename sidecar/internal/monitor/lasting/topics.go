package lasting

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/rates"
	"github.com/weirstream/weir/topology"
)

// TopicsOf returns the sorted topics of the sinks that a source or an operator feeds, or of all sinks
// if source is empty. A sink that chooses the topic for each record appears under its own name.
func TopicsOf(g *topology.Graph, source string) (topics []string) {
	fed := fedBy(g, source)
	for i := range g.Sinks {
		if k := &g.Sinks[i]; source == "" || slices.ContainsFunc(k.From, fed.has) {
			topics = append(topics, cmp.Or(k.Topic, k.Name))
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// nodes is a set of sources and operators.
type nodes map[string]bool

// has reports whether the set has the owner of an input, which may be the branch of a route.
func (n nodes) has(input string) bool { return n[stepname.Owner(input)] }

// fedBy returns a node and the operators downstream of it.
func fedBy(g *topology.Graph, node string) nodes {
	fed := nodes{node: true}
	for i := range g.Operators { // an operator comes after its inputs
		if o := &g.Operators[i]; slices.ContainsFunc(o.Inputs(), fed.has) {
			fed[o.Name] = true
		}
	}
	return fed
}

// FieldsOfSources returns, by source, the names of the fields that are read downstream of it. read
// is the result of topology.Warnings.Fields. A name may belong to another input of a join, and then
// simply never has a hit.
func FieldsOfSources(g *topology.Graph, read []rates.Watched) map[string][]string {
	fields := map[string][]string{}
	for i := range g.Sources {
		source := g.Sources[i].Name
		fed := fedBy(g, source)
		for _, w := range read {
			isItsSink := func(k topology.SinkNode) bool { return k.Name == w.Node && slices.ContainsFunc(k.From, fed.has) }
			if !slices.Contains(fields[source], w.Field) && (fed[w.Node] || slices.ContainsFunc(g.Sinks, isItsSink)) {
				fields[source] = append(fields[source], w.Field)
			}
		}
	}
	return fields
}
