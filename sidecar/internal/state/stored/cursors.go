package stored

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// DeliveryOf returns the name under which --drop-state gives up the undelivered records of a topic.
// It is not a valid name for an operator.
func DeliveryOf(topic string) string { return "deliver:" + topic }

// CursorTransitions returns what happens to the delivery of each topic when the pipeline of s
// continues from stored cursors. A sink with deliver reads its own topic and sends the records to a
// service, and its cursors are the next offsets to send. Removing such a sink counts as a loss of
// state. SinkCheck.Deliveries first looks whether any record waits.
func CursorTransitions(s *settings.Settings, cursors []record.Position) (list []topology.Transition) {
	seen := map[string]bool{}
	for _, sink := range s.Graph.Delivering() {
		seen[sink.Topic] = true
		if slices.ContainsFunc(cursors, func(c record.Position) bool { return c.Topic == sink.Topic }) {
			list = append(list, delivery(sink.Topic, verb.Kept, "delivery continues at the stored cursors"))
		} else {
			list = append(list, delivery(sink.Topic, verb.New, "delivery starts at the end of the topic"))
		}
	}
	for _, c := range cursors {
		if !seen[c.Topic] {
			list, seen[c.Topic] = append(list, lostDelivery(c.Topic)), true
		}
	}
	return list
}

func delivery(topic string, fate verb.Fate, reason string) topology.Transition {
	name := DeliveryOf(topic)
	change := topology.Change{Operator: name, Fate: fate, Reason: reason, Loses: fate == verb.Dropped}
	return topology.Transition{To: name, Changes: []topology.Change{change}}
}

// lostDelivery is the transition of a topic that loses its destination.
func lostDelivery(topic string) topology.Transition {
	t := delivery(topic, verb.Dropped, "the topic loses its destination, which may not have all of its records yet")
	t.Remedy = "first pause the input, let the job run with that sink until the sink has no lag, and stop the job " +
		"gracefully; or, if the sink stays, keep its topic " + topic + " with the option topic"
	return t
}
