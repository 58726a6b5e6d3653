package check

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
)

// A source names one topic, or a pattern. A pattern such as 'orders.*' easily matches an output
// such as orders-total too, and the job would then read its own results forever.

// sourceTopics checks topic and topic_pattern.
func (c *compilation) sourceTopics(path string, s written.SourceSpec, node *dag.SourceNode) {
	switch {
	case s.Topic == "" && s.TopicPattern == "":
		c.fault(path+".topic", "is missing, expected the topic to read")
	case s.Topic != "" && s.TopicPattern != "":
		c.fault(path+".topic_pattern", "conflicts with topic, expected one of them")
	case s.TopicPattern != "":
		if err := node.SetPattern(s.TopicPattern); err != nil {
			c.fault(path+".topic_pattern", `is not a regular expression such as 'orders\..*': %v`, err)
		}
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
