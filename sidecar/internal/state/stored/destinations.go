package stored

import (
	"slices"

	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// DestinationTopics returns the topics whose destinations store their own cursors.
func DestinationTopics(g *topology.Graph) (topics []string) {
	for _, sink := range g.ReadingBack() {
		if !sink.Delivers() {
			topics = append(topics, sink.Topic)
		}
	}
	return topics
}

// DestinationNotes is the kind of the notes in the checkpoint store that name those topics.
const DestinationNotes = "destinations"

// AbandonedTopics returns a warning for each topic that loses its destination in an edit. It is for a
// comparison that cannot look at the topics.
func AbandonedTopics(before, now *topology.Graph) (warnings []topology.Change) {
	for _, sink := range before.ReadingBack() {
		continues := func(is *topology.SinkNode) bool {
			return is.Topic == sink.Topic && is.Delivers() == sink.Delivers()
		}
		if !slices.ContainsFunc(now.ReadingBack(), continues) {
			warnings = append(warnings, topology.Change{
				Operator: DeliveryOf(sink.Topic), Fate: verb.Dropped, Warning: true,
				Reason: "topic " + sink.Topic + " loses its destination, so the start is refused unless that has all records",
			})
		}
	}
	return warnings
}
