package check

import (
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/connect/encode"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/connect/topicroute"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// A sink can compute the topic of each record:
//
//	out: {from: orders, topic_from: '"orders-" + country', topics: [orders-de, orders-fr]}
//
// The possible topics must be declared, as a list or a pattern, because the plan needs their
// partitions. This file compiles that choice, which is called a route.

// sinkTopics checks topic, topic_from, topics and topic_pattern. It returns nil without topic_from.
func (c *compilation) sinkTopics(path string, s written.SinkSpec) *topicroute.Route {
	// Routing has the options topic_from, topics and topic_pattern. Reserved keeps the pattern from
	// matching a topic that the job reads, or a topic that the pipeline names as an output.
	keys := verb.Arg{Items: s.Routing}
	r := &topicroute.Route{
		From: keys.Get("topic_from").Text, TopicPattern: keys.Get("topic_pattern").Text, Reserved: c.graph.Uses,
	}
	for _, topic := range keys.Get("topics").Items {
		r.Topics = dag.AppendNew(r.Topics, topic.Text)
	}
	switch declared := r.Topics != nil || r.TopicPattern != ""; {
	case r.From == "" && declared:
		c.fault(path+".topic_from",
			"is missing, expected the expression that chooses among topics or topic_pattern, instead of topic")
	case r.From == "" && s.Topic == "":
		c.fault(path+".topic", "is missing, expected the topic to write")
	case r.From == "":
	case s.Topic != "":
		c.fault(path+".topic_from", `conflicts with topic, expected one of them; for a default, write FIELD ?? "TOPIC"`)
	case !declared:
		c.fault(path+".topics", "is missing, expected the topics that topic_from may name, or topic_pattern")
	default:
		c.checkRoute(path, r)
		return r
	}
	return nil
}

// checkRoute validates the listed topics of r, and compiles its pattern.
func (c *compilation) checkRoute(path string, r *topicroute.Route) {
	if len(r.Topics) > topicroute.MaxTopics || slices.Contains(r.Topics, "") {
		c.fault(path+".topics", "expected at most %d names, and no empty one", topicroute.MaxTopics)
	}
	if subscription.IsRemote(r.TopicPattern) {
		c.fault(path+".topic_pattern",
			"names another Kafka cluster, which a job can only read; expected topics at kafka.brokers")
	} else if r.TopicPattern != "" {
		var err error
		if r.Pattern, err = subscription.Compile(r.TopicPattern); err != nil {
			c.fault(path+".topic_pattern", `is not a regular expression such as 'orders\..*': %v`, err)
		}
	}
}

// refuseRoutedReadBack reports each sink with topic_from that has a destination, such as a
// PostgreSQL table. A destination gets its records by reading one topic back.
func (c *compilation) refuseRoutedReadBack() {
	for _, s := range c.graph.ReadingBack() {
		if s.Route != nil {
			c.fault("sinks."+s.Name+".topic_from", "a destination reads one topic back; move it to a second sink with topic")
		}
	}
}

// topicExpression compiles topic_from for one input of a sink. Over a table, it must give the same
// topic whenever it is evaluated for a row, or the row's tombstone would go to another topic than
// the row did; see table_rules.go.
func (c *compilation) topicExpression(path string, r *topicroute.Route, in *dag.SinkInput) {
	if r == nil {
		return
	}
	path, in.TopicScope = path+".topic_from", expression.NewScope(in.Shape)
	if in.Topic = c.compile(path, in.TopicScope, r.From); in.Topic == nil {
		return
	}
	if t := in.Topic.Type(); t != row.String && t != row.Any {
		c.fault(path, "the expression is of type %s, expected a string with the name of a topic", t)
	}
	if in.Shape.Table {
		c.checkRowExpression(path, in.Topic)
	}
}

// schemasByTopic loads the schemas of a sink. If their subjects are named after the topic, each
// topic of a route gets its own.
func (c *compilation) schemasByTopic(path string, s written.SinkSpec, node *dag.SinkNode) {
	switch key, value := node.Encoding.Options(); {
	case node.Route == nil || !namedAfterTopic(key) && !namedAfterTopic(value):
		c.sinkSchemas(path, node)
	case node.HasPattern():
		c.fault(path+".topic_pattern",
			"schemas are registered at the start, so their subjects cannot be named after later topics; "+
				"list the topics, or give each schema a subject or strategy: record")
	default:
		node.Encodings = map[string]*encode.Sink{}
		for _, topic := range node.Route.Topics {
			faults := len(c.faults)
			node.Encodings[topic] = encode.Compile(c.schemas, topic, s.Format, verb.Arg{Path: path, Items: s.Encoding})
			c.sinkSchemas(path, node.ForTopic(topic))
			if len(c.faults) > faults {
				return
			}
		}
	}
}

// namedAfterTopic reports whether a schema's subject in the registry contains the topic, as
// orders-value does.
func namedAfterTopic(o serde.Options) bool {
	return schemas.IsFormat(o.Format) && o.Subject == "" && o.Strategy != serde.RecordStrategy
}

// refuseRejoinedRoutes reports two sinks that may write branches of one table to the same topic.
// When a row changes its branch, the tombstone from the old branch could delete the new row.
func (c *compilation) refuseRejoinedRoutes() {
	// splitters names the operators with branches that the tables of a sink have passed.
	splitters := func(s *dag.SinkNode) (names []string) {
		for _, from := range s.From {
			names = append(names, c.graph.Stream(from).Lineage.Splitters...)
		}
		return names
	}
	for i := 0; i < len(c.graph.Sinks) && len(c.faults) == 0; i++ {
		for j := range i {
			a, b := &c.graph.Sinks[i], &c.graph.Sinks[j]
			if a.SharesTopic(b) && slices.ContainsFunc(splitters(a), func(name string) bool {
				return slices.Contains(splitters(b), name)
			}) {
				c.fault("sinks."+a.Name+".from", "sink %s may write another branch of the same table to the same topic, "+
					"where a tombstone could delete a row that has moved; give the whole table to one sink with topic_from", b.Name)
			}
		}
	}
}
