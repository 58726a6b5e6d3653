package check

import (
	"slices"

	"github.com/weirstream/weir/topology/verb"
)

// A job may read a topic that it writes, as in raw -> clean and clean -> totals. It must not close
// a cycle such as clean -> clean, in which each record would cause another forever.

// loops refuses a sink whose records can return to it, and dead letters in a topic that the job reads.
func (c *compilation) loops() {
	for _, s := range c.spec.Sinks {
		// Driving has all streams that can cause a record of the sink, also through topics that the job
		// writes. The table of a lookup is not among them.
		returns := func(source string) bool { return c.graph.Driving(s.From)[source] }
		if !c.refuseInsert(s.From, s.Topic) {
			c.refuseReaders("sinks."+s.Name+".topic", s.Topic, returns)
		}
		// A sink with topic_from lists the topics that it may write.
		for _, listed := range (verb.Arg{Items: s.Routing}).Get("topics").Items {
			c.refuseReaders("sinks."+s.Name+".topics", listed.Text, returns)
		}
	}

	every := func(string) bool { return true }
	for _, s := range c.spec.Sources {
		c.refuseReaders("sources."+s.Name+".dead_letter", s.DeadLetter, every)
		c.refuseReaders("sources."+s.Name+".late_topic", s.LateTopic, every)
	}
	for _, o := range c.spec.Operators {
		c.refuseReaders("operators."+o.Name+".dead_letter", o.DeadLetter, every)
	}
}

// refuseInsert is refuseReaders for the sink of a SQL script that reads the streams in from. The error
// is at the query that closes the loop. It reports whether there is such an error.
func (c *compilation) refuseInsert(from []string, topic string) bool {
	for _, s := range c.spec.Sources {
		if topic != s.Topic || topic == "" || c.spec.Places[s.Name] == "" {
			continue
		}
		for _, query := range from {
			if c.spec.Places[query] != "" && query != s.Name && c.graph.Driving([]string{query})[s.Name] {
				c.fault("operators."+query, "this query writes topic %s, and its rows come from table %s, which reads "+
					"that topic, so the job would feed itself; insert into a table with another topic",
					topic, c.spec.Names.View(s.Name))
				return true
			}
		}
	}
	return false
}

// refuseReaders reports an error at path for each source that reads topic, if closesLoop is true
// for that source. patternLoops covers the sources with a pattern.
func (c *compilation) refuseReaders(path, topic string, closesLoop func(source string) bool) {
	for _, s := range c.spec.Sources {
		if topic == s.Topic && topic != "" && closesLoop(s.Name) {
			c.fault(path, "source %s reads %s as well and the job would feed itself, expected another topic", s.Name, topic)
		}
	}
}

// watermarkLoops refuses a topic that the job both writes and reads, if the job would wait for
// itself; see dag/intermediate.go. A source pauses while it is ahead of the watermark of another
// source with which it is joined. If the paused source is the one that feeds the topic, the source
// that reads the topic gets nothing and becomes idle. Its next records would then be late.
// Graph.Complete must have run.
//
// A job that writes clean from raw, and also joins raw with clean by event time, is such a case.
// AwaitedBy returns the streams for which the writers of a topic may pause.
func (c *compilation) watermarkLoops() {
	intermediate := c.graph.IntermediateTopics()
	for _, s := range c.graph.Sources {
		if slices.Contains(intermediate, s.Topic) && c.graph.AwaitedBy(s.Topic)[s.Name] {
			c.fault("sources."+s.Name+".topic", "the job writes %s from an input that waits for the watermark of this source; "+
				"read the results directly, in SQL through a view, or read the topic in a second job", s.Topic)
		}
	}
}
