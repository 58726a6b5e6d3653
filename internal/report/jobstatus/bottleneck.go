package jobstatus

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
)

// This file has the checks that find the bottleneck of a running job from the loads of its nodes
// and from its lags. diagnose gives their order.

const (
	// A wait is a bottleneck if it takes at least waitShare of the time. A subtask is one if it
	// computes for at least busyShare of the time.
	waitShare, busyShare = 0.5, 0.9
	// A lag is large if it has at least largeLag offsets, and working it off would take more than
	// largeLagSeconds plus two checkpoint intervals at the present rate; see isLarge.
	largeLag, largeLagSeconds = 1000, 10
)

// nodeOf returns the node with an ID. An unknown node has the ID as its name.
func nodeOf(s *Status, id string) GraphNode {
	for _, n := range nodesOf(s) {
		if n.ID == id {
			return n
		}
	}
	return GraphNode{ID: id, Name: id}
}

func nodesOf(s *Status) []GraphNode {
	if s.Graph == nil {
		return nil
	}
	return s.Graph.Nodes
}

// sinkID returns the ID of the sink with a name, or "".
func sinkID(s *Status, name string) string {
	for _, n := range nodesOf(s) {
		if n.Kind == SinkNode && n.Name == name {
			return n.ID
		}
	}
	return ""
}

func loadOf(s *Status, id string) Load {
	if i := slices.IndexFunc(s.Loads, func(l Load) bool { return l.Node == id }); i >= 0 {
		return s.Loads[i]
	}
	return Load{}
}

// greatest returns the first load with the greatest value, or the zero Load.
func greatest(s *Status, value func(Load) float64) Load {
	if len(s.Loads) == 0 {
		return Load{}
	}
	return slices.MaxFunc(s.Loads, func(a, b Load) int { return cmp.Compare(value(a), value(b)) })
}

// bottleneck returns a finding that blames the node with the given ID. format and args give the
// reason.
func bottleneck(s *Status, id, advice, format string, args ...any) *Diagnosis {
	n := nodeOf(s, id)
	name := s.StepName(n.Name)
	if n.Kind == SinkNode || n.Kind == SourceNode {
		name = string(n.Kind) + " " + n.Name
	}
	return &Diagnosis{
		Level: Degraded, Node: id, Advice: advice, Text: "The bottleneck is " + name + ": " + fmt.Sprintf(format, args...),
	}
}

// longestWait finds the node that waits longest for something outside the job: Kafka, a service, or
// the storing of its state. Time in which a node is backpressured by a later one does not count as
// such a wait. So the finding blames the slow node, and not the nodes that it holds up.
func longestWait(s *Status) *Diagnosis {
	switch l := greatest(s, Load.wait); {
	case l.wait() < waitShare:
		return nil
	case l.wait() == l.KafkaWait:
		return slowWrites(s, l.KafkaWait)
	case l.wait() == l.ServiceWait:
		return bottleneck(s, l.Node,
			"Make the service faster, or raise batch (records per request) or lanes (parallel requests) in the "+
				"options of call or of CREATE FUNCTION. For a function of weir.WithAsyncFunc, raise Concurrency instead.",
			"it waits for its service %s of the time.", percent(l.ServiceWait))
	default:
		return bottleneck(s, l.Node, "Check the speed of the checkpoint store and of state.dir, or raise state.cache. "+
			"A memory.limit must leave room for that cache.",
			"it waits for its state to be stored %s of the time.", percent(l.StateWait))
	}
}

// slowWrites explains a wait for Kafka that takes the given share of the time. It blames the sink
// with the most unacknowledged records, because all sinks share a buffer and therefore wait
// together. The advice names a quota if a broker has recently throttled the writes.
func slowWrites(s *Status, share float64) *Diagnosis {
	l := greatest(s, func(l Load) float64 {
		if l.KafkaWait == 0 {
			return -1 // a node that does not wait for Kafka ranks below all that do
		}
		return float64(max(0, recordsSentTo(s, l.Node)-l.RecordsOut))
	})
	advice := "Check the brokers and the network to them."
	if i := slices.IndexFunc(s.Throttles, func(t Throttle) bool {
		return t.Request == "produce" && s.Time.Sub(t.Until).Seconds() < largeLagSeconds
	}); i >= 0 {
		advice = fmt.Sprintf("Broker %s throttles the writes; raise the quota %s.",
			s.Throttles[i].Broker, s.Throttles[i].Quota)
	}
	return bottleneck(s, l.Node, advice, "it waits for Kafka to acknowledge writes %s of the time.", percent(share))
}

// recordsSentTo counts the results that the inputs of a node have passed on to it.
func recordsSentTo(s *Status, id string) (records int64) {
	if s.Graph == nil {
		return 0
	}
	for _, e := range s.Graph.Edges {
		if e.To != id || e.Kind != RecordEdge {
			continue
		}
		// An operator with branches has a step for each, which counts the records of that branch
		// alone.
		branch := e.From + "." + cmp.Or(e.Branch, "main")
		if i := slices.IndexFunc(s.Operators, func(o Operator) bool { return o.Operator == branch }); i >= 0 {
			records += s.Operators[i].RecordsOut
		} else {
			records += loadOf(s, e.From).RecordsOut
		}
	}
	return records
}

// busyProcessor finds subtasks that compute nearly all the time, and blames the busiest node. If at
// most half of the subtasks are that busy, the load is uneven, so the advice is to look for a hot
// key.
func busyProcessor(s *Status) *Diagnosis {
	var busy []Subtask
	for _, t := range s.Subtasks {
		if t.Busy >= busyShare {
			busy = append(busy, t)
		}
	}
	l := greatest(s, func(l Load) float64 { return l.Busy })
	if len(busy) == 0 || l.Busy == 0 {
		return nil
	}
	advice := "Add cores or instances, and raise parallelism."
	if 2*len(busy) <= len(s.Subtasks) {
		advice = fmt.Sprintf("Look for a hot key or partition in subtask %d.", busy[0].Subtask)
	}
	return bottleneck(s, l.Node, advice, "it computes %s of the time, and %d of %d subtasks are fully busy.",
		percent(l.Busy), len(busy), len(s.Subtasks))
}

// heldSources explains backpressure that no single wait or subtask accounts for.
func heldSources(s *Status) *Diagnosis {
	occupied := func(l Load) float64 { return min(1, l.Busy+l.wait()) }
	l := greatest(s, occupied)
	if sourceBackpressure(s) < waitShare || occupied(l) == 0 {
		return nil
	}
	return bottleneck(s, l.Node, "", "it computes or waits %s of the time, and the sources are backpressured.",
		percent(occupied(l)))
}

// sourceBackpressure returns the greatest backpressure of a source.
func sourceBackpressure(s *Status) (share float64) {
	for _, n := range nodesOf(s) {
		if n.Kind == SourceNode {
			share = max(share, loadOf(s, n.ID).Backpressured)
		}
	}
	return share
}

// isLarge reports whether a lag, in offsets, is worth a finding for a node that handles perSecond
// records. It allows for the records of two checkpoints, because committed records become visible
// all at once.
func isLarge(s *Status, lag int64, perSecond float64) bool {
	return lag >= largeLag && float64(lag) > perSecond*(largeLagSeconds+2*s.Checkpoints.IntervalSeconds)
}

// slowDelivery finds a sink whose destination is far behind the sink's topic. The records that the
// sink has read and holds back on purpose (Delivery.Buffered) do not count.
func slowDelivery(s *Status) *Diagnosis {
	lags, to := map[string]int64{}, map[string]string{}
	for _, d := range s.Deliveries {
		lags[d.Sink] += d.Lag - d.Buffered
		noun := destinationNouns[d.Destination]
		to[d.Sink] = cmp.Or(noun, "destination")
	}
	for _, n := range nodesOf(s) {
		if n.Kind == SinkNode && isLarge(s, lags[n.Name], loadOf(s, n.ID).OutPerSecond) {
			return bottleneck(s, n.ID, "Make the "+to[n.Name]+" faster, or give the topic more partitions.",
				"its %s is %d offsets behind the topic.", to[n.Name], lags[n.Name])
		}
	}
	return nil
}

// slowFetch finds a source with a large lag that nothing else explains.
func slowFetch(s *Status) *Diagnosis {
	lags := map[string]int64{}
	for _, p := range s.Sources {
		lags[subscription.SourceOf(p.Source)] += p.Lag
	}
	for _, n := range nodesOf(s) {
		l := loadOf(s, n.ID)
		if n.Kind != SourceNode || !isLarge(s, lags[n.Name], l.InPerSecond) {
			continue
		}
		// Kafka is not to blame if the job has paused the source, or has not processed what it
		// fetched. If some subtasks report no load, the cause is unknown.
		if measuredSubtasks(s) < len(s.Subtasks) || isPaused(s, n.Name) ||
			slices.ContainsFunc(s.Subtasks, func(t Subtask) bool { return t.Prefetch.Full }) {
			return &Diagnosis{Level: Degraded, Text: fmt.Sprintf("Source %s lags by %d offsets.", n.Name, lags[n.Name])}
		}
		return bottleneck(s, n.ID,
			"Check the brokers and their fetch quota. An open transaction of a producer also hides records.",
			"it lags by %d offsets while the subtasks wait for Kafka.", lags[n.Name])
	}
	return nil
}

// isPaused reports whether a partition of a source waits for other partitions.
func isPaused(s *Status, source string) bool {
	return slices.ContainsFunc(s.Clocks, func(c SourceClock) bool {
		return subscription.SourceOf(c.Source) == source &&
			slices.ContainsFunc(c.Partitions, func(p PartitionClock) bool { return p.Paused })
	})
}
