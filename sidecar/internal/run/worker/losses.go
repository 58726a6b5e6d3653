package worker

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/internal/report/totals"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/task"
)

// losses collects the gaps that the consumers of a deployment have skipped because of
// --accept-loss. Each acknowledgement of a checkpoint carries them all, because the coordinator
// must know of a gap before it stores any offset after it. Any goroutine may use it.
type losses struct {
	mu sync.Mutex
	// latest has the last gap of each source and each sink.
	latest map[string]damage.Entry
}

// ofSource implements consumer.Options.Lost for the sources.
func (l *losses) ofSource(source string, cause error) {
	if errors.As(cause, new(*consumer.RenamedError)) { // the coordinator checks for unread records
		return
	}
	source = subscription.SourceOf(source)
	l.add("source "+source, damage.Entry{Kind: damage.Input, Source: source}, cause)
}

// ofSink is ofSource for a sink that delivers its topic to a destination.
func (l *losses) ofSink(sink, topic string, cause error) {
	l.add("the destination of sink "+sink, damage.Entry{Kind: damage.Permanent, Topics: []string{topic}}, cause)
}

func (l *losses) add(reader string, e damage.Entry, cause error) {
	e.Text = reader + " may lack records, because its topic was replaced"
	if gap, isGap := errors.AsType[*consumer.GapError](cause); isGap && gap.Wanted < gap.First {
		e.Text = fmt.Sprintf("%s lacks records that Kafka had deleted, such as the offsets %d to %d of %s-%d",
			reader, gap.Wanted, gap.First-1, gap.Topic, gap.Partition)
	} else if isGap {
		e.Text = fmt.Sprintf("%s has read records that Kafka has since truncated, such as the offsets %d to %d of %s-%d",
			reader, gap.End, gap.Wanted-1, gap.Topic, gap.Partition)
	}
	l.put(reader, e)
}

// put replaces the last gap of a reader.
func (l *losses) put(reader string, e damage.Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.latest == nil {
		l.latest = map[string]damage.Entry{}
	}
	l.latest[reader] = e
}

func (l *losses) list() []damage.Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Values(l.latest))
}

// newSnapshots returns an entry for each table of which the subtask of r has read a new snapshot.
func (dep *Deployment) newSnapshots(r *task.Report) (found []damage.Entry) {
	for _, first := range dep.subtasks[r.Subtask].Stats().Notices.Snapshots() {
		for _, p := range r.Positions {
			if p.Source != dep.plan.Sources[first.Source].Name || p.Partition != first.Partition {
				continue
			}
			table := subscription.SourceOf(p.Source)
			found = append(found, damage.Entry{
				Kind: damage.Permanent, Source: table,
				Text: "table " + table + " has a new snapshot, and still has any row that was deleted without an event",
				Snapshot: record.Position{
					Source: p.Source, Topic: p.Topic, TopicID: p.TopicID, Partition: p.Partition, Offset: first.Offset,
				},
			})
		}
	}
	return found
}

// takeLate returns the records that have come too late for the steps of a subtask since the previous
// call.
func (dep *Deployment) takeLate(subtask int) (all []control.LateRecords) {
	for _, m := range dep.subtasks[subtask].Stats().Notices.TakeMissed() {
		late := control.LateRecords{
			Step: m.Node, Cause: m.Cause.String(), Count: m.Count, Earliest: m.Earliest, Behind: m.Behind,
		}
		if m.Source >= 0 {
			late.Source = subscription.SourceOf(dep.plan.Sources[m.Source].Name)
		}
		all = append(all, late)
	}
	return all
}

// totalsOf returns what a subtask has dropped or set aside in this attempt. The first subtask of the
// instance also reports the rejects of its destinations.
func (dep *Deployment) totalsOf(subtask int) totals.List {
	counts := totals.Of(dep.subtasks[subtask].Stats().Notices.Read())
	if subtask == dep.local[0] {
		return counts.Plus(dep.deliveries.Rejects())
	}
	return counts
}
