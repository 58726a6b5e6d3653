package pipelinetest

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology"
)

// A routed sink has the key topic_from, and chooses a topic for each record. This file finds the
// outputs for such topics.

// addSink adds the output for one topic of a sink. The output has the name of the sink. If the sink
// is routed, the output has the name of the topic instead, with topicPrefix if some sink has that
// name too.
func (p *pipeline) addSink(sink *topology.SinkNode, topic string) {
	name := sink.Name
	if sink.Route != nil {
		name = topic
		if slices.ContainsFunc(p.graph.Sinks, func(s topology.SinkNode) bool { return s.Name == topic }) {
			name = topicPrefix + topic
		}
	}
	o := p.addOutput(name, topic)
	for _, in := range sink.Inputs {
		o.formats = append(o.formats, in.Format)
	}
}

// output returns the output that a test names, or nil. A routed sink may write any topic that
// matches its pattern. The output for such a topic is added when a test first names it, and the
// topic exists only in the tests that name it.
func (p *parser) output(name string) *output {
	topic := strings.TrimPrefix(name, topicPrefix)
	if sink := p.pipeline.graph.SinkOf(topic); sink != nil && p.pipeline.output(name) == nil {
		p.pipeline.addSink(sink, topic)
	}
	o := p.pipeline.output(name)
	if o != nil {
		p.test.partitions[o.topic] = max(p.test.partitions[o.topic], 1)
	}
	return o
}
