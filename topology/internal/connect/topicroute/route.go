// Package topicroute chooses the topic of each record for a sink with topic_from. The plan has an
// ordinary output for each possible topic, so transactions and size limits need no other code.
package topicroute

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/topology/verb"
)

// MaxTopics limits the topics of one sink. Every transaction includes all their partitions, and the
// index of a topic must fit record.Record.Side.
const MaxTopics = 100

// Properties describes the options with which a sink chooses its topics.
func Properties() []verb.Property {
	return []verb.Property{
		{
			Name: "topic_from", Doc: "Expression of each record's topic, instead of topic. " +
				"A name that neither topics nor topic_pattern permits goes to on_error.",
		},
		{Name: "topics", Form: verb.Strings, Doc: "Topics that topic_from may name. They must exist when the job starts."},
		{
			Name: "topic_pattern", Doc: "Regular expression (RE2) for the whole names of further topics that " +
				"topic_from may name, once they exist.",
		},
	}
}

// Route describes the topics that a sink may write.
type Route struct {
	// From, Topics and TopicPattern are the sink's options topic_from, topics and topic_pattern.
	From         string
	Topics       []string
	TopicPattern string
	// Pattern is nil without TopicPattern.
	Pattern *subscription.Pattern
	// Reserved reports whether the job has another use for a topic. The sink may not write such a
	// topic just because it matches Pattern.
	Reserved func(topic string) bool
}

// Permits reports whether the sink may write a topic. It is false for a nil Route.
func (r *Route) Permits(topic string) bool {
	return r != nil && (slices.Contains(r.Topics, topic) || r.Pattern.Matches(topic) && !r.Reserved(topic))
}

// MayOverlap reports whether a topic may match the patterns of both routes. Each route must have a
// pattern. It compares only their literal beginnings, so it can report an overlap where none
// exists.
func (r *Route) MayOverlap(other *Route) bool {
	a, _ := regexp.MustCompile(r.TopicPattern).LiteralPrefix()
	b, _ := regexp.MustCompile(other.TopicPattern).LiteralPrefix()
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

// Among returns the topics that the sink writes, given those that exist in Kafka. r.Topics come
// first. The existing topics that the pattern permits follow in the order of their names, until the
// list has MaxTopics.
func (r *Route) Among(existing []string) []string {
	topics := slices.Clone(r.Topics)
	for _, topic := range slices.Sorted(slices.Values(existing)) {
		if len(topics) < MaxTopics && r.Permits(topic) && !slices.Contains(topics, topic) {
			topics = append(topics, topic)
		}
	}
	return topics
}

// String describes the route. Checkpoints store the text where other sinks have their topic. It is
// not a valid topic name, and so cannot be mistaken for one.
func (r *Route) String() string {
	permitted := slices.Sorted(slices.Values(r.Topics))
	if r.TopicPattern != "" {
		permitted = append(permitted, "/"+r.TopicPattern+"/")
	}
	return r.From + " in [" + strings.Join(permitted, ", ") + "]"
}
