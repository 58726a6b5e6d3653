package pipelinetest

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology"
)

// addSink adds the output for one topic of a sink. With topic_from, it has the name of the topic.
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

// output is pipeline.output. A topic that matches the pattern of a sink exists in the tests that
// name it.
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
