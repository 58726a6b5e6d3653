package check

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/remote/fill"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/connect/fillkeys"
	"github.com/weirstream/weir/topology/verb"
)

// With the section fill, the job itself writes the rows of a source to a topic, once, for example
// from a CSV file. It then reads that topic like any other. The topic must have exactly those rows,
// so these checks refuse whatever would skip some or add others.

// sourceFill returns the compiled section fill, or nil without one. If s names no topic, it gets
// one with a generated name. The format of s defaults to JSON.
func (c *compilation) sourceFill(path string, s *written.SourceSpec) *fill.Input {
	if !s.Fill.Given() {
		return nil
	}

	s.Fill.Path = path + ".fill"
	in := fillkeys.Compile(&verb.Compiler{Errorf: c.errorf}, s.Fill)
	// With on_error: fail, a row that is not JSON would stop the job when the source reads it from
	// the topic. Strict reports that row earlier, when the input is read to fill the topic.
	in.Strict = cmp.Or(s.OnError, "fail") == "fail"

	s.Topic = cmp.Or(s.Topic, in.Topic(c.spec.Job, s.Name))
	if subscription.IsRemote(s.Topic) {
		c.fault(path+".topic", "is in another cluster, which the job cannot fill; remove this key")
	}
	s.Format = cmp.Or(s.Format, "json")
	if s.Format != "json" {
		c.fault(path+".format", "fill writes JSON, also for CSV files; remove this key")
	}
	if s.Start != (written.Start{}) {
		c.fault(path+".start", "would skip the rows of fill; remove one of them")
	}
	return in
}

// fillTopics refuses a filled topic that would get other records too.
func (c *compilation) fillTopics() {
	_, outputs := c.graph.Topics()
	content := map[string]string{}
	for _, s := range c.graph.Sources {
		if s.Fill == nil {
			continue
		}

		// The default name of the topic identifies the rows. Two sources may share a topic only if
		// they would fill it with the same rows.
		own := s.Fill.Topic("", s.Name)
		if slices.Contains(outputs, s.Topic) || cmp.Or(content[s.Topic], own) != own {
			c.fault("sources."+s.Name+".topic", "the job also writes other records to %s; remove this key", s.Topic)
		}
		content[s.Topic] = own
	}
}
