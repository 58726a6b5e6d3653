package explain

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/verb"
)

// Unless it has time.timestamp: keep, a source with event time gives its results that time as their
// Kafka timestamp. In SQL, a source gets event time once any query needs it. So adding a window can
// change the timestamps that an untouched query writes, which matters to its consumers and to the
// retention of its topic.

// The warnings of warnOfOtherTimestamps, each for a list of topics.
const (
	gainsEventTime = "it gains event time, which replaces the Kafka timestamps of the results for %s"
	losesEventTime = "it loses event time, so the results for %s now have the Kafka timestamps of their input"
	hidesEventTime = "its event time no longer replaces the Kafka timestamps of the results for %s"
)

// warnOfOtherTimestamps warns if an edit changes the Kafka timestamps that a source gives its
// results, for each source that feeds the same output topic before and after the edit.
func warnOfOtherTimestamps(before, now *blueprint.Blueprint, list decision.List) {
	g := now.Graph()
	if g == nil || len(list) == 0 {
		return
	}

	// A source has no transition of its own, so its warnings are appended to the last one.
	last := &list[len(list)-1]
	for i := range g.Sources {
		s := &g.Sources[i]
		// A source shows its event time if results have that time as their Kafka timestamp. With
		// time.timestamp: keep (KeepsTimestamps), it has event time without showing it.
		was, known := before.ShowedEventTime(s.Name)
		if !known || was == s.ShowsEventTime() {
			continue
		}

		warning := gainsEventTime
		if s.KeepsTimestamps {
			warning = hidesEventTime
		} else if was {
			warning = losesEventTime
		}
		if topics := stillFed(before, now, s.Name); topics != nil {
			reason := fmt.Sprintf(warning, strings.Join(topics, ", "))
			last.Changes = append(last.Changes,
				decision.Change{Operator: s.Name, Fate: verb.Kept, Warning: true, Reason: reason})
		}
	}
}

// stillFed returns the topics that a source feeds in both pipelines.
func stillFed(before, now *blueprint.Blueprint, source string) (topics []string) {
	for _, k := range now.Sinks {
		if now.Reaches(source, k.From) && before.Reaches(source, inspect.WrittenTo(before, k.Topic)) {
			topics = dag.AppendNew(topics, k.Topic)
		}
	}
	return topics
}
