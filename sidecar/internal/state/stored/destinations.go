package stored

import "github.com/weirstream/weir/topology"

// DestinationTopics returns the topics whose destinations store their own cursors. A checkpoint has
// no trace of these destinations.
func DestinationTopics(g *topology.Graph) (topics []string) {
	for _, sink := range g.ReadingBack() {
		if sink.Deliver == nil {
			topics = append(topics, sink.Topic)
		}
	}
	return topics
}

// AbandonedTopic returns the warning for a topic that is no longer among DestinationTopics.
func AbandonedTopic(topic string) topology.Change {
	return topology.Change{
		Operator: "destination:" + topic, Fate: topology.Dropped, Warning: true,
		Reason: "topic " + topic + " no longer has a destination, so any backlog in it will not be written; " +
			"to write it, keep a sink with that topic and its destination until its lag is 0",
	}
}
