package stored

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// CursorTransitions returns what happens to the delivery of each topic when the pipeline of s
// continues from stored cursors. A sink with deliver reads its own topic and sends the records to a
// service, and its cursors are the next offsets to send. Removing such a sink counts as a loss of
// state. The transition is called deliver:TOPIC, which is not a valid name for an operator.
func CursorTransitions(s *settings.Settings, cursors []record.Position) (list []topology.Transition) {
	seen := map[string]bool{}
	add := func(topic string, fate topology.Fate, reason string) {
		name := "deliver:" + topic
		change := topology.Change{Operator: name, Fate: fate, Reason: reason, Loses: fate == topology.Dropped}
		list, seen[topic] = append(list, topology.Transition{To: name, Changes: []topology.Change{change}}), true
	}
	for _, sink := range s.Graph.Delivering() {
		if slices.ContainsFunc(cursors, func(c record.Position) bool { return c.Topic == sink.Topic }) {
			add(sink.Topic, topology.Kept, "delivery continues at the stored cursors")
		} else {
			add(sink.Topic, topology.New, "delivery starts at the end of the topic")
		}
	}
	for _, c := range cursors {
		if !seen[c.Topic] {
			add(c.Topic, topology.Dropped,
				"no sink delivers this topic any more, so records after the cursors would never be delivered")
		}
	}
	return list
}
