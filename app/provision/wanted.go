package provision

import (
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/topology"
)

// The roles of a topic.
const (
	input       = "input"
	sink        = "sink"
	deadLetter  = "dead_letter"
	late        = "late"
	checkpoints = "checkpoints"
	ledger      = "ledger"
)

// tombstoneRetention is a week in milliseconds. A sink that copies the topic to a database misses
// deletes if it falls further behind than that. A week matches Kafka's default retention.ms, which
// sets the same limit on a topic without compaction.
const tombstoneRetention = "604800000"

const (
	minCompactionLag = "min.compaction.lag.ms"
	maxCompactionLag = "max.compaction.lag.ms"
	deleteRetention  = "delete.retention.ms"
)

// rollbackPeriod is three days in milliseconds. For that long, compaction keeps the older values of
// each key. If a faulty pipeline has overwritten them, a rollback can then write them again.
const rollbackPeriod = "259200000"

// wanted returns the topics that g names, and those of existing that its patterns match. Each
// appears once, in the state Missing and with its default settings. upserts is Options.Upserts.
//
// A topic that holds only tables is compacted. If a database table is filled from it, it keeps its
// tombstones longer. Otherwise, if its views need their rows only for a limited time, its records
// also expire.
func wanted(g *topology.Graph, existing, upserts []string) (topics []Topic) {
	upserts = slices.Concat(upserts, sinksOfDeclaredViews(g))
	outputs := g.Outputs(existing)
	inputs := slices.DeleteFunc(g.Inputs(existing), func(name string) bool { return slices.Contains(outputs, name) })
	for _, name := range slices.Concat(inputs, outputs) {
		t := Topic{Name: name, Role: input, State: Missing, Config: map[string]string{}}
		if !slices.Contains(inputs, name) {
			t.Role = outputRole(g, name)
		}
		if holdsOnlyTables(g, name, upserts) {
			t.Config["cleanup.policy"] = "compact"
			if t.Role == sink {
				t.Config[minCompactionLag] = rollbackPeriod
			}
			if isUpserted(g, name) {
				t.Config[deleteRetention] = tombstoneRetention
			} else if period := viewRetention(g, name); period > 0 {
				t.Config["cleanup.policy"] = "compact,delete"
				t.Config["retention.ms"] = strconv.FormatInt((period + retentionMargin).Milliseconds(), 10)
				t.Config["retention.bytes"] = "-1"
			}
		}
		topics = append(topics, t)
	}
	return topics
}

// sinksOfDeclaredViews returns the sinks that write the topics of declared views: those that the
// pipeline asks to have loaded before their first read. Those topics hold tables.
func sinksOfDeclaredViews(g *topology.Graph) (sinks []string) {
	for _, v := range topology.ViewsOf(g) {
		if v.Declared {
			sinks = append(sinks, v.Sinks...)
		}
	}
	return sinks
}

// retentionMargin is how much longer a topic keeps its records than its view needs them. Kafka counts
// from a record's timestamp, and the view from a time in the row. That time can be later, as when it
// is the end of a window that was still open.
const retentionMargin = 7 * 24 * time.Hour

// viewRetention returns how long the views of a topic need its rows, or 0 for forever. The result
// is also 0 if the topic has no view, or if a source of the job reads it, because a source needs
// all rows.
func viewRetention(g *topology.Graph, topic string) time.Duration {
	var periods []time.Duration
	for _, v := range topology.ViewsOf(g) {
		if v.Topic == topic {
			periods = append(periods, v.Retention.Period)
		}
	}
	isRead := slices.ContainsFunc(g.Sources, func(s topology.SourceNode) bool { return s.Reads(topic) })
	if isRead || periods == nil || slices.Contains(periods, 0) {
		return 0
	}
	return slices.Max(periods)
}

func outputRole(g *topology.Graph, topic string) string {
	switch {
	case takesDeadLetters(g, topic):
		return deadLetter
	case takesLateRecords(g, topic):
		return late
	}
	return sink
}

func takesDeadLetters(g *topology.Graph, topic string) bool {
	return slices.ContainsFunc(g.Sources, func(s topology.SourceNode) bool { return s.OnError.Topic == topic }) ||
		slices.ContainsFunc(g.Operators, func(o topology.OperatorNode) bool {
			return o.OnError != nil && o.OnError.Topic == topic
		})
}

func takesLateRecords(g *topology.Graph, topic string) bool {
	return slices.ContainsFunc(g.Sources, func(s topology.SourceNode) bool {
		return s.OnLate != nil && s.OnLate.Topic == topic
	})
}

// holdsOnlyTables reports whether compaction cannot remove a record that the pipeline needs. A sink
// that delivers to another system reads its topic back, so it needs every change, unless it upserts
// into a database table. Dead letters and late records are never compacted.
func holdsOnlyTables(g *topology.Graph, topic string, upserts []string) bool {
	for _, s := range g.Sources {
		if s.Reads(topic) && !s.Shape.Table {
			return false
		}
	}
	isStream := func(in topology.SinkInput) bool { return !in.Shape.Table }
	for _, s := range g.Sinks {
		// A sink appends if it gets a stream and declares no primary key. No later record then
		// replaces an earlier one.
		appends := slices.ContainsFunc(s.Inputs, isStream) && !slices.Contains(upserts, s.Name)
		needsEveryRecord := s.Delivers() || appends || topology.DestinationOf(&s).AppendsTo != ""
		if s.Writes(topic) && needsEveryRecord && !isUpserted(g, topic) {
			return false
		}
	}
	return outputRole(g, topic) == sink
}

// isUpserted reports whether a destination holds the last record of each key of topic. Only a
// compacted topic can fill that table again.
func isUpserted(g *topology.Graph, topic string) bool {
	return slices.ContainsFunc(g.Sinks, func(s topology.SinkNode) bool {
		return s.Topic == topic && topology.DestinationOf(&s).Keyed
	})
}
