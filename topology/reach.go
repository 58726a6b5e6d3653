package topology

import "github.com/weirstream/weir/topology/internal/compile/reach"

// Suppose that Kafka has deleted the orders up to 9:20, and a rebuild computes hourly totals. The
// windows up to 10:00 would come out too low, so the rebuild must leave their rows alone. All later
// windows are exact. The results that the missing records can affect are called their reach.

// Reach describes the results that depend on missing records.
type Reach = reach.Reach

// ReachOf returns the results in a topic that depend on missing records, or nil if none does. missing
// maps a source to the latest time of a record that it has lost, or to record.EndOfTime if that time
// is unknown.
//
// A rebuild can be asked to start at a given time, and then leaves out earlier records on purpose.
// floor is the last millisecond that it leaves out, or record.NoTime without such a request. The
// records up to floor count as missing too, in each source that is not a table.
func ReachOf(g *Graph, topic string, missing map[string]int64, floor int64) *Reach {
	return reach.OfTopic(g.inner(), topic, missing, floor)
}

// StreamsBefore returns the set of sources and operators that feed the sinks of a topic.
func StreamsBefore(g *Graph, topic string) map[string]bool {
	var streams []string
	for i := range g.Sinks {
		if g.Sinks[i].Topic == topic {
			streams = append(streams, g.Sinks[i].From...)
		}
	}
	return g.inner().Feeding(streams)
}

// StreamsFeeding returns the set of the given streams, and of all sources and operators that feed them.
func StreamsFeeding(g *Graph, streams []string) map[string]bool { return g.inner().Feeding(streams) }

// LooksUpOwnResults reports whether o is a lookup whose results reach its own table through a topic.
func LooksUpOwnResults(g *Graph, o *OperatorNode) bool { return g.inner().LooksUpOwnResults(o) }
