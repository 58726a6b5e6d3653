package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/connect/topicroute"
	"github.com/weirstream/weir/topology/verb"
)

// RoutingProperties describes the keys of a sink whose values are in SinkSpec.Routing.
func RoutingProperties() []verb.Property { return topicroute.Properties() }

// HasSinkPatterns reports whether a sink of g has a topic pattern.
func (g *Graph) HasSinkPatterns() bool { return g.inner().HasSinkPatterns() }

// MatchedOutputs returns the topics of existing that the patterns of sinks add to those of Topics.
func (g *Graph) MatchedOutputs(existing []string) []string { return g.inner().MatchedOutputs(existing) }

// Outputs returns the output topics that g names, and then MatchedOutputs.
func (g *Graph) Outputs(existing []string) []string {
	_, named := g.Topics()
	return append(named, g.MatchedOutputs(existing)...)
}

// SinkOf returns the first sink that may write a topic, or nil.
func (g *Graph) SinkOf(topic string) *SinkNode {
	if i := slices.IndexFunc(g.Sinks, func(s SinkNode) bool { return s.Writes(topic) }); i >= 0 {
		return &g.Sinks[i]
	}
	return nil
}

// SinksBySubject returns the sinks. One whose topics have their own subjects is listed for each.
func (g *Graph) SinksBySubject() (sinks []*SinkNode) {
	for _, s := range g.inner().SinksBySubject() {
		sinks = append(sinks, new(s.View()))
	}
	return sinks
}

// IntermediateTopics lists the topics that g both writes and reads. Each comes after those that it
// depends on.
func (g *Graph) IntermediateTopics() []string { return g.inner().IntermediateTopics() }
