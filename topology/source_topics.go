package topology

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
)

// sourceTopics checks topic and topic_pattern.
func (c *compilation) sourceTopics(path string, s SourceSpec, node *SourceNode) {
	switch {
	case s.Topic == "" && s.TopicPattern == "":
		c.fault(path+".topic", "is missing, expected the topic to read")
	case s.Topic != "" && s.TopicPattern != "":
		c.fault(path+".topic_pattern", "conflicts with topic, expected one of them")
	case s.TopicPattern != "":
		var err error
		if node.pattern, err = subscription.Compile(s.TopicPattern); err != nil {
			c.fault(path+".topic_pattern", `is not a regular expression such as 'orders\..*': %v`, err)
		}
		node.TopicPattern = s.TopicPattern
	}
}

// patternLoops refuses a pattern that matches a topic which the job writes.
func (c *compilation) patternLoops() {
	_, outputs := c.graph.Topics()
	for _, s := range c.graph.Sources {
		for _, topic := range s.Matching(outputs) {
			c.fault("sources."+s.Name+".topic_pattern", "matches %s, which the job writes, so the job would feed itself; "+
				"narrow the pattern, or write to another topic", topic)
		}
	}
}

// Reads reports whether topic is the topic of s, or matches its pattern.
func (s *SourceNode) Reads(topic string) bool {
	return topic != "" && topic == s.Topic || s.pattern.Matches(topic)
}

// Matching returns the topics that match the pattern of s, sorted and each once. It returns none if
// s has no pattern.
func (s *SourceNode) Matching(topics []string) []string {
	matching := slices.DeleteFunc(slices.Clone(topics), func(t string) bool { return !s.pattern.Matches(t) })
	slices.Sort(matching)
	return slices.Compact(matching)
}

// HasPatterns reports whether a source of g has a topic pattern.
func (g *Graph) HasPatterns() bool {
	return slices.ContainsFunc(g.Sources, func(s SourceNode) bool { return s.TopicPattern != "" })
}

// Inputs returns the topics that the sources of g name, and those of existing that a pattern
// matches. Each is listed once.
func (g *Graph) Inputs(existing []string) []string {
	inputs, _ := g.Topics()
	for i := range g.Sources {
		for _, topic := range g.Sources[i].Matching(existing) {
			inputs = appendNew(inputs, topic)
		}
	}
	return inputs
}

// Topics returns the names in p, sorted.
func (p Partitions) Topics() []string { return slices.Sorted(maps.Keys(p)) }

// sources adds the sources of the plan, and the steps that follow them directly.
func (p *planner) sources() {
	for i := range p.graph.Sources {
		node := &p.graph.Sources[i]
		s := &stream{route: unrouted, shape: node.Shape, policies: map[int32]ErrorPolicy{noSource: node.OnError}}
		for _, source := range p.sourcesOf(node) {
			index := len(p.plan.Sources)
			s.origins, s.policies[int32(index)] = append(s.origins, origin{fromSource, index}), node.OnError //nolint:gosec // some hundreds
			p.plan.Sources, p.nodes = append(p.plan.Sources, source), append(p.nodes, node)
		}
		p.streams[node.Name] = s
		p.sourceSteps(node)
	}
}

// sourcesOf returns one source for each topic of node. A pattern without a match gets one source
// without a topic and partitions, so that the plan still describes the pipeline.
func (p *planner) sourcesOf(node *SourceNode) (list []Source) {
	source := Source{Name: node.Name, Topic: node.Topic, Start: node.Start, Time: node.Time, Table: node.rows != nil}
	source.ReadAsOf, source.Awaited = p.graph.readsAsOf(node.Name), node.awaited
	if node.Time == nil && p.checks && p.graph.expires(node.Name) {
		source.Time = estimatedTiming()
	}
	topics := node.Matching(p.partitions.Topics())
	if len(topics) == 0 {
		source.Owner = p.layout.owners(p.partitions[node.Topic])
		return []Source{source}
	}
	spread := 0
	for _, topic := range topics {
		n := p.partitions[topic]
		source.Name, source.Topic, source.Owner = subscription.Name(node.Name, topic), topic, p.layout.owners(n)
		if !p.layout.follows(n) { // otherwise the first subtask would read every topic with one partition
			for partition := range source.Owner {
				source.Owner[partition] = int32((spread + partition) % p.layout.subtasks) //nolint:gosec // a number of subtasks
			}
			spread += n
		}
		list = append(list, source)
	}
	return list
}

// KeepSourceNames gives each source the name under which positions has its topic. The names differ
// after a change between topic and topic_pattern, and buffered records have the stored name too.
func (p *Plan) KeepSourceNames(positions []record.Position) {
	stored := map[string]string{}
	for _, at := range positions {
		stored[subscription.Name(subscription.SourceOf(at.Source), at.Topic)] = at.Source
	}
	for i := range p.Sources {
		s := &p.Sources[i]
		if name, found := stored[subscription.Name(subscription.SourceOf(s.Name), s.Topic)]; found {
			s.Name = name
		}
	}
}
