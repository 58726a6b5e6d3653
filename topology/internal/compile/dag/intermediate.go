package dag

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/topology/verb"
)

// An intermediate topic is one that a sink of a job writes and a source of the same job reads. The
// source gets the records once their checkpoint is committed, as another job would.
//
// With "INSERT INTO clean SELECT ... FROM raw" and a second query that reads clean, records leave
// the job and come back. The graph has no edge for that. This file adds those edges, so that
// package check can refuse a job that would feed itself or wait for itself.
//
// The results of a lookup may return to its own table. That is no cycle for the records, because a
// change of the table causes no result. Nor does anything wait in a cycle: the lookup needs only the
// rows that are committed already.

// IntermediateTopics lists the topics that g both writes and reads. If the writers of topic B may
// have to wait for the records of topic A, then A is listed before B.
func (g *Graph) IntermediateTopics() (topics []string) {
	awaited := map[string]int{}
	for _, s := range g.Sources {
		if len(g.writersOf(s.Topic)) > 0 && !slices.Contains(topics, s.Topic) {
			topics = append(topics, s.Topic)
			awaited[s.Topic] = len(g.AwaitedBy(s.Topic))
		}
	}

	// Sorting by the size of AwaitedBy gives that order, unless there is a cycle. If B waits for A, it
	// waits for all the streams that A waits for, and also for the source that reads A.
	slices.SortStableFunc(topics, func(a, b string) int { return cmp.Compare(awaited[a], awaited[b]) })
	return topics
}

// writersOf returns the streams that sinks write to a topic.
func (g *Graph) writersOf(topic string) (streams []string) {
	for _, s := range g.Sinks {
		if topic != "" && slices.Contains(s.NamedTopics(), topic) {
			streams = append(streams, s.From...)
		}
	}
	return streams
}

// SourcesWriting returns the sources whose records reach a topic without another topic in between.
func (g *Graph) SourcesWriting(topic string) (names []string) {
	upstream := reachable(g.inputEdges(), g.writersOf(topic))
	for _, s := range g.Sources {
		if upstream[s.Name] {
			names = append(names, s.Name)
		}
	}
	return names
}

// AwaitedWriters is SourcesWriting without the sources that are only the table of a lookup in its own
// results. Following it from topic to topic therefore comes to an end.
func (g *Graph) AwaitedWriters(topic string) []string {
	names := g.SourcesWriting(topic)
	if names == nil {
		return nil
	}
	upstream := reachable(g.withoutOwnTables(g.inputEdges()), g.writersOf(topic))
	return slices.DeleteFunc(names, func(name string) bool { return !upstream[name] })
}

// LooksUpOwnResults reports whether o is a lookup whose results reach its own table through a topic.
func (g *Graph) LooksUpOwnResults(o *OperatorNode) bool {
	return g.LooksUpTopic(o) && g.Feeding(o.Sides[verb.Right].From)[o.Name]
}

// withoutOwnTables removes from edges the table of each lookup in its own results, and returns them.
func (g *Graph) withoutOwnTables(edges map[string][]string) map[string][]string {
	for i := range g.Operators {
		if o := &g.Operators[i]; g.LooksUpOwnResults(o) {
			edges[o.Name] = o.From
		}
	}
	return edges
}

// inputEdges returns the inputs of each operator.
func (g *Graph) inputEdges() map[string][]string {
	edges := map[string][]string{}
	for i := range g.Operators {
		edges[g.Operators[i].Name] = g.Operators[i].Inputs()
	}
	return edges
}

// recordEdges adds to inputEdges the streams that reach each source through its topic.
func (g *Graph) recordEdges() map[string][]string {
	edges := g.inputEdges()
	for _, s := range g.Sources {
		edges[s.Name] = g.writersOf(s.Topic)
	}
	return edges
}

// Feeding returns the set of streams whose records can cause records in the given ones, also through
// intermediate topics.
func (g *Graph) Feeding(streams []string) map[string]bool {
	// Callers ask for each sink, so this follows only the edges that it needs of recordEdges.
	found := map[string]bool{}
	for pending := slices.Clone(streams); len(pending) > 0; pending = pending[1:] {
		name := pending[0]
		if found[name] {
			continue
		}
		found[name] = true
		if s := g.Source(name); s != nil {
			pending = append(pending, g.writersOf(s.Topic)...)
		} else if o := g.Operator(name); o != nil {
			pending = append(pending, o.Inputs()...)
		}
	}
	return found
}

// Driving is Feeding without the tables of lookups. A change of such a table causes no result; it
// only affects the results of later records.
func (g *Graph) Driving(streams []string) map[string]bool {
	edges := g.recordEdges()
	for i := range g.Operators {
		if o := &g.Operators[i]; g.LooksUpTopic(o) {
			edges[o.Name] = o.From
		}
	}
	return reachable(edges, streams)
}

// AwaitedBy returns the set of streams for which the writers of a topic may wait. Besides all
// streams upstream, that includes sources that feed a common operator with state, such as a join:
// each pauses when it is ahead of the other's watermark. Graph.Complete must have been called.
//
// Suppose that a job writes clean from raw, and also joins raw with clean. The source raw may then
// pause for the watermark of clean, which cannot advance without raw. The result for the topic
// clean contains its own source, which shows the cycle.
func (g *Graph) AwaitedBy(topic string) map[string]bool {
	edges, inputs := g.withoutOwnTables(g.recordEdges()), g.inputEdges()
	for i := range g.Operators {
		o := &g.Operators[i]
		// Sources hold each other back only in an operator that has state and uses the watermark.
		if !o.ByKey() || o.IgnoresWatermarks() {
			continue
		}

		var meeting []string
		upstream := reachable(inputs, o.Inputs())
		for _, s := range g.Sources {
			if upstream[s.Name] && s.Time.IsEventTime() {
				meeting = append(meeting, s.Name)
			}
		}
		// Each of these sources may wait for all others. A ring of edges makes them all reachable.
		for n, name := range meeting {
			edges[name] = AppendNew(edges[name], meeting[(n+1)%len(meeting)])
		}
	}
	return reachable(edges, g.writersOf(topic))
}

// reachable returns the nodes of start, and all to which edges lead from there.
func reachable(edges map[string][]string, start []string) map[string]bool {
	found := map[string]bool{}
	for queue := slices.Clone(start); len(queue) > 0; queue = queue[1:] {
		if name := queue[0]; !found[name] {
			found[name] = true
			queue = append(queue, edges[name]...)
		}
	}
	return found
}
