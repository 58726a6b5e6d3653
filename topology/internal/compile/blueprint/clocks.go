package blueprint

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// The clock of a source is where its times come from: a field, or the Kafka timestamp. State
// contains such times. If an edit changes time.from from shipped_at to placed_at, a stored row
// could count as newer than the rows that follow it. A blueprint therefore notes the clocks that
// matter, and these functions compare them.

// clock is the time.from and the time.unit of a source. Both are empty for the Kafka timestamp.
type clock struct {
	From string `json:"from,omitempty"`
	Unit string `json:"unit,omitempty"`
}

// clockOf returns the clock of s. Extraction.Program is its compiled time.from, or nil.
func clockOf(s *dag.SourceNode) clock {
	if s.Extraction.Program == nil {
		return clock{}
	}
	return clock{s.Extraction.Program.Source(), s.Extraction.Unit}
}

// equals reports whether two clocks have the same unit and, after parsing, the same expression.
func (c clock) equals(other clock) bool {
	return c == other || c.Unit == other.Unit && expression.SameSyntax(other.From)(c.From)
}

// clocksOf returns the clocks of the sources whose event times decide which row of a key is the
// latest. Those sources feed a verb with LatestWins, such as last_row. A source with
// time.timestamp: keep is left out (ShowsEventTime is false), because the verb then compares its
// Kafka timestamps.
func clocksOf(b *Blueprint, g *dag.Graph) map[string]clock {
	var readers []string
	for i := range g.Operators {
		if o := &g.Operators[i]; o.Compiled.Traits.LatestWins {
			readers = append(readers, o.Name)
		}
	}

	clocks := map[string]clock{}
	for i := range g.Sources {
		if s := &g.Sources[i]; s.ShowsEventTime() && b.Reaches(s.Name, readers) {
			clocks[s.Name] = clockOf(s)
		}
	}
	return clocks
}

// ChangesEventTime reports whether an edit gives a source another time.from or time.unit. It is
// false unless that event time decides which row of a key is the latest, in both pipelines.
func ChangesEventTime(before, now *Blueprint, source string) bool {
	was, had := before.clocks[source]
	is, has := now.clocks[source]
	return had && has && !was.equals(is)
}

// kafkaTimesOf names the sources that use their Kafka timestamps as event time, and lose no record
// as invalid or late. Such an event time affects only the order of the records. A source without
// event time uses the Kafka timestamps too, so an edit can remove this event time, and stored times
// remain comparable with new ones.
func kafkaTimesOf(g *dag.Graph) (names []string) {
	for i := range g.Sources {
		s := &g.Sources[i]
		// keepsAll is true if no record is rejected for its time: invalid times pass, and no
		// operator can find a record late.
		keepsAll := s.Time.IsEventTime() && s.Time.KeepsInvalid && g.LateFor(s.Name) == nil
		if keepsAll && s.Extraction.Program == nil {
			names = append(names, s.Name)
		}
	}
	return names
}

// SortsByKafkaTime reports whether a source uses event time only to sort its records by their Kafka
// timestamps. If an edit removes that event time, the records keep the same times; see
// kafkaTimesOf.
func (b *Blueprint) SortsByKafkaTime(source string) bool {
	return slices.Contains(b.kafkaTimes, source)
}

// keptTimestampsOf names the sources with time.timestamp: keep. Sinks and expressions see their
// Kafka timestamps, and not their event times.
func keptTimestampsOf(g *dag.Graph) (names []string) {
	for i := range g.Sources {
		if s := &g.Sources[i]; s.KeepsTimestamps {
			names = append(names, s.Name)
		}
	}
	return names
}

// ShowedEventTime reports whether sinks and expressions saw the event time of a source as its
// timestamp. Whether a source had event time is stored with its offsets, which Blueprint.NoteClocks
// passes to b. known is false if b has got no offsets of the source.
func (b *Blueprint) ShowedEventTime(source string) (showed, known bool) {
	had, known := b.HadEventTime(source)
	return had && !slices.Contains(b.KeptTimestamps, source), known
}
