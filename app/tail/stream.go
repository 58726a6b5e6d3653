package tail

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// Stream is a topic with the formats of its keys and values.
type Stream struct{ Keys, Values serde.Options }

// OfTopic returns a stream with the format Auto, which guesses the format of each key and value.
func OfTopic(topic string) Stream { return newStream(topic, "", nil) }

// Named returns the stream of a source, of a sink, or else of a topic of a pipeline. A source with
// a topic pattern is named as SOURCE/TOPIC, and a sink with topic_from by one of its topics.
func Named(spec *topology.Spec, g *topology.Graph, name string) (Stream, error) {
	var names []string
	var streams []Stream
	for i, s := range spec.Sources {
		// A source that reads a file has no topic.
		if g.Sources[i].File != nil {
			continue
		}
		if topic := strings.TrimPrefix(name, subscription.Name(s.Name, "")); s.TopicPattern == "" {
			names, streams = append(names, s.Name), append(streams, newStream(s.Topic, s.Format, s.Decoding))
		} else if g.Sources[i].Reads(topic) {
			names, streams =
				append(names, subscription.Name(s.Name, topic)), append(streams, newStream(topic, s.Format, s.Decoding))
		} else if name == s.Name {
			return Stream{}, fmt.Errorf("source %s has a topic pattern, expected %[1]s/TOPIC", name)
		}
	}
	for i, s := range spec.Sinks {
		// A sink with topic_from has no single topic. It counts only if name is a topic that it may
		// write. Its own name is an error, unless a source has that name too.
		if sink := &g.Sinks[i]; sink.Route != nil {
			if s.Name == name && !sink.Writes(name) && !slices.Contains(names, name) {
				return Stream{}, fmt.Errorf("sink %s has topic_from, expected the name of one of its topics", name)
			} else if !sink.Writes(name) {
				continue
			}
			s.Topic = name
		}
		names, streams = append(names, s.Name),
			append(streams, newStream(s.Topic, cmp.Or(s.Format, formatOf(&g.Sinks[i])), s.Encoding))
	}
	if i := slices.Index(names, name); i >= 0 {
		if j := slices.Index(names[i+1:], name); j >= 0 {
			return Stream{}, fmt.Errorf("%s is both a source and a sink; name the topic, %s or %s",
				name, streams[i].Values.Topic, streams[i+1+j].Values.Topic)
		}
		return streams[i], nil
	}
	if i := slices.IndexFunc(streams, func(s Stream) bool { return s.Values.Topic == name }); i >= 0 {
		return streams[i], nil
	}
	return OfTopic(name), &UnknownError{Name: name, Known: names}
}

// UnknownError is a name that is neither a source nor a sink, nor the topic of one. Named returns it
// with the stream of the topic of that name.
type UnknownError struct {
	Name  string
	Known []string
}

// Error implements error.
func (e *UnknownError) Error() string {
	return fmt.Sprintf("%s is not a source, a sink or an existing topic, expected one of %s",
		e.Name, strings.Join(e.Known, ", "))
}

// formatOf returns the format of a sink that names none. That is the format of its inputs, or Auto
// if they differ or are raw.
func formatOf(s *topology.SinkNode) string {
	first := s.Inputs[0].Format
	if first.String() == "raw" ||
		slices.ContainsFunc(s.Inputs, func(in topology.SinkInput) bool { return in.Format != first }) {
		return Auto
	}
	return first.String()
}

// newStream returns the stream of a source or a sink. The parameter keys has its further options in
// the pipeline file, such as key_format and schema. For Debezium events, key_format defaults to the
// format of the values.
func newStream(topic, format string, keys []verb.Arg) Stream {
	if format == "csv" { // rows are shown as they are, which is also what weir produce takes
		format = "string"
	}
	all := verb.Arg{Items: keys}
	keyFormat := all.Get("key_format").Text
	if all.Get("envelope").Text == "debezium" {
		keyFormat = cmp.Or(keyFormat, format)
	}
	s := Stream{Keys: options(topic, keyFormat, all.Get("key_schema")), Values: options(topic, format, all.Get("schema"))}
	s.Keys.Key = true
	return s
}

// options returns the options for decoding, from a section schema or key_schema of a pipeline file.
func options(topic, format string, section verb.Arg) serde.Options {
	o := serde.Options{
		Topic: topic, Format: cmp.Or(format, Auto), Subject: section.Get("subject").Text,
		Strategy: section.Get("strategy").Text,
		Version:  section.Get("version").Text, File: section.Get("file").Text, Framing: section.Get("framing").Text,
		Text: section.Get("text").Text,
	}
	record := section.Get("record")
	if record.Text != "" {
		o.Records = []string{record.Text}
	}
	for _, name := range record.Items {
		o.Records = append(o.Records, name.Text)
	}
	return o
}
