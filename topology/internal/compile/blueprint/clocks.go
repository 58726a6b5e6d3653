package blueprint

import (
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// clock is the event time of a source. From is empty for the Kafka timestamp.
type clock struct {
	From string `json:"from,omitempty"`
	Unit string `json:"unit,omitempty"`
}

// clocksOf returns the clocks of the sources whose event times decide which row of a key is the latest.
func clocksOf(b *Blueprint, g *dag.Graph) map[string]clock {
	var readers []string
	for i := range g.Operators {
		if o := &g.Operators[i]; o.Compiled.Traits.LatestWins {
			readers = append(readers, o.Name)
		}
	}

	clocks := map[string]clock{}
	for _, s := range g.Sources {
		switch {
		case !s.Time.IsEventTime() || !Reaches(b, s.Name, readers):
		case s.Extraction.Program == nil:
			clocks[s.Name] = clock{}
		default:
			clocks[s.Name] = clock{s.Extraction.Program.Source(), s.Extraction.Unit}
		}
	}
	return clocks
}

// ChangesEventTime reports whether such a source has event time in both pipelines, and not the same.
func ChangesEventTime(before, now *Blueprint, source string) bool {
	was, had := before.clocks[source]
	is, has := now.clocks[source]
	return had && has && was != is && (was.Unit != is.Unit || !expression.SameSyntax(is.From)(was.From))
}
