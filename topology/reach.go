package topology

import "github.com/weirstream/weir/topology/internal/compile/reach"

// Reach describes the results that depend on missing records. It is for Weir's own packages.
type Reach = reach.Reach

// ReachOf returns nil if no result in a topic depends on the missing records. missing has their
// latest time by source, or record.EndOfTime. floor is such a time for all sources that are no tables,
// or record.NoTime. It is for Weir's own packages.
func ReachOf(g *Graph, topic string, missing map[string]int64, floor int64) *Reach {
	return reach.OfTopic(g.inner(), topic, missing, floor)
}

// StreamsBefore returns the set of sources and operators that feed the sinks of a topic. It is for
// Weir's own packages.
func StreamsBefore(g *Graph, topic string) map[string]bool {
	var streams []string
	for i := range g.Sinks {
		if g.Sinks[i].Topic == topic {
			streams = append(streams, g.Sinks[i].From...)
		}
	}
	return g.inner().Feeding(streams)
}
