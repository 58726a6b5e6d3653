package topology

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/sinkkeys"
	"github.com/weirstream/weir/topology/internal/compile/reorder"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/internal/runtime/window"
)

// A repair, such as a rebuild, computes the results of a job again and corrects its output topics.
// This file gives the code for repairs the facts that it needs about a graph: how each topic is
// written, and which operators may give other results in a replay.

// TopicUse is what a repair must know about an output topic.
type TopicUse struct {
	// Upserts is true if the topic holds a table: each record replaces the previous one with its
	// key.
	Upserts bool
	// TakesStream is true if a sink has an input that is no table.
	TakesStream bool
	// Headers and Timestamp are true if a sink computes the headers or the timestamp of its
	// records, which are then part of the row.
	Headers, Timestamp bool
	// Keys describes the encoding and the partitioning of the keys. A repair compares it with the
	// text that the last checkpoint has noted, to detect a change. DecodesKeys is true if the
	// consumer decodes the keys, so that keys with different bytes may be the same key to it.
	Keys        string
	DecodesKeys bool
	// Values is nil unless the values have a schema, and one sink writes them.
	Values *serde.Writer
	// Waits is true if results can wait in state. Timing describes the windows and watermarks that
	// decide when they are written. It is compared in the same way as Keys.
	Waits  bool
	Timing string
	// delays describes the times until which records wait for the wall clock.
	delays []string
}

// Schedule describes all that decides when results are written: Timing, and the delays by the wall clock.
func (u TopicUse) Schedule() string { return u.Timing + describeSet(u.delays) }

// UseOf describes how the sinks of g write a topic. The topic has upserts only if all sinks that
// name it write rows by key, and no sink with a pattern may write it too.
func UseOf(g *Graph, topic string) (use TopicUse) {
	inner := g.inner()
	var streams, keys []string
	appends := false
	for i := range inner.Sinks {
		k := &inner.Sinks[i]
		if k.Topic != topic {
			appends = appends || k.Writes(topic)
			continue
		}

		// Upserts lists the sinks that have a PRIMARY KEY in SQL.
		declared := slices.Contains(inner.Upserts, k.Name)
		appends = appends || !inner.IsReadAsRows(k)
		streams = append(streams, k.From...)
		keys = append(keys, use.addSink(k)+describeNotations(k, declared))
		_, use.Values = k.Encoding.Writers()
	}
	if len(keys) > 1 { // keys has one element for each sink of the topic
		use.Values = nil
	}

	use.Upserts = len(streams) > 0 && !appends
	use.Keys = describeSet(keys)
	use.addTiming(inner, inner.Feeding(streams))
	return use
}

// addSink notes what k writes, and returns a description of its keys. The description covers all
// that decides their bytes and their partition. It sets DecodesKeys if the keys have a schema or go
// to a destination that decodes them, because a reader then compares the decoded values.
func (u *TopicUse) addSink(k *dag.SinkNode) string {
	for _, in := range k.Inputs {
		u.TakesStream = u.TakesStream || !in.Shape.Table
		u.Headers = u.Headers || in.Attributes.SetsHeaders()
		u.Timestamp = u.Timestamp || in.Attributes.SetsTimestamp()
	}

	parts := []string{k.Encoding.KeyFormat, k.Encoding.Partitioner, k.Encoding.DescribeKeyType()}
	if schema, _ := k.Encoding.Writers(); schema != nil {
		u.DecodesKeys = true
		parts = append(parts, schema.Text()+schema.Layout())
	}
	if dag.DecodesKeys(k) {
		u.DecodesKeys = true
		for _, column := range dag.TargetOf(k).KeyColumns {
			parts = append(parts, column.Name)
			if t := column.Type; t != nil {
				parts = append(parts, fmt.Sprint(t.Kind, t.Scale))
			}
		}
	}
	return strings.Join(parts, " ")
}

// describeNotations tells how each input of k writes its keys: by name as in {"id":7}, by position
// as in 7, or as received. Kafka takes those for different keys, but a database takes them for one
// row, so a repair must know if they change. The result is "" unless dag.DecodesKeys. It is
// also "" if the script has declared the primary key, which is always written in the same way.
func describeNotations(k *dag.SinkNode, declared bool) (text string) {
	if !dag.DecodesKeys(k) || declared {
		return ""
	}

	for _, in := range k.Inputs {
		key := in.Shape.KeyedBy()
		if in.Key != nil {
			key = in.Key.String()
		}
		text += " " + string(sinkkeys.NotationOf(key))
	}
	return text
}

// addTiming sets u.Waits and u.Timing from the sources and operators named in upstream. Waits is
// true if one of them can hold records. Timing describes their windows and, if an operator follows
// event time, the time and the disorder of each source.
func (u *TopicUse) addTiming(g *dag.Graph, upstream map[string]bool) {
	var parts []string
	followsTime := false
	for i := range g.Operators {
		if o := &g.Operators[i]; upstream[o.Name] {
			// Results can wait in the verb's state, in the table that stores them (Rows), and in the
			// stage that sorts the input (Order).
			u.Waits = u.Waits || o.Keyed || o.Rows != nil || o.Order != nil
			followsTime = followsTime || o.FollowsTime()
			parts = append(parts, windowOptions(steps.Of(g, o))...)
			u.delays = append(u.delays, describeDelay(o)...)
		}
	}

	for i := range g.Sources {
		s := &g.Sources[i]
		u.Waits = u.Waits || upstream[s.Name] && s.Rows != nil
		if upstream[s.Name] && followsTime && s.Time.IsEventTime() {
			parts = append(parts, fmt.Sprintf("%s: %s - %v", s.Topic, eventTimeOf(s), s.Time.Disorder))
		}
	}
	u.Timing = describeSet(parts)
}

// windowOptions returns the options of a step that define its windows or sessions, each as "PATH:
// TEXT".
func windowOptions(s *steps.Step) (parts []string) {
	for _, o := range s.Options {
		if !slices.Contains(strings.Split(o.Path, "."), window.Option) && o.Path != "sessions.gap" {
			continue
		}
		for _, v := range o.Values {
			parts = append(parts, o.Path+": "+v.Text)
		}
	}
	return parts
}

// describeSet joins parts into a text that depends neither on their order nor on repeats.
func describeSet(parts []string) string {
	slices.Sort(parts)
	return strings.Join(slices.Compact(parts), "\n")
}

// EventTimeOf describes where a source with event time finds that time.
func EventTimeOf(g *Graph, source string) string { return eventTimeOf(g.inner().Source(source)) }

func eventTimeOf(s *dag.SourceNode) string {
	if s.Extraction.Program == nil {
		return "the Kafka timestamp"
	}
	return s.Extraction.Program.Source() + " " + s.Extraction.Unit
}

// ReplayExceptions lists the parts of g because of which a replay of the same input can end with a
// different row for some key. Unlike [Graph.Exceptions], it ignores differences in the intermediate
// rows.
func ReplayExceptions(g *Graph, spec Spec) []Exception {
	var list exceptions
	for i := range spec.Operators {
		o := g.inner().Operator(spec.Operators[i].Name)
		if o == nil {
			continue
		}

		list.unrepeatable(o, &spec.Operators[i])
		// An operator such as first(x) or a deduplication picks one of the records of a key. Unless
		// it sorts by time, their order of arrival decides which.
		traits := &o.Compiled.Traits
		picks := traits.Pace.Order == pace.ByArrival || traits.DropsRepeats
		if picks && !o.FollowsTime() {
			list = append(list, Exception{
				Kind: "arrival_order", Path: "operators." + o.Name, Source: reorder.DecidingSource(g.inner(), o),
				Text: "The result depends on the order in which the records of a key arrive from different partitions.",
			})
		}
	}
	list.sinkClocks(spec)
	return list
}

// ReplayExceptionsWithout lists the parts of g whose final rows can change in a replay that leaves out
// the queries of some topics.
func ReplayExceptionsWithout(g *Graph, spec Spec, topics []string) []Exception {
	unused := Division{Topics: topics}.Unused(g.Blueprint())
	spec.Operators = slices.DeleteFunc(slices.Clone(spec.Operators), func(o OperatorSpec) bool { return unused[o.Name] })
	spec.Sinks = slices.DeleteFunc(slices.Clone(spec.Sinks), func(k SinkSpec) bool {
		return slices.Contains(topics, k.Topic)
	})
	return ReplayExceptions(g, spec)
}

// LastRecords describes the streams that are upserted into a topic. source, unless it is empty, is their
// only source, and the order of each of its partitions decides. deletes is true if they may have tombstones.
func LastRecords(g *Graph, topic string) (source string, deletes bool) {
	return reorder.LastRecords(g.inner(), topic)
}

// LacksSecrets reports whether g cannot run because of Spec.SkipSecrets.
func LacksSecrets(g *Graph) bool { return g.inner().LacksSecrets }
