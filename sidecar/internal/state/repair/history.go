package repair

import (
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/tablestart"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Each checkpoint has a short history of each query: when it was last edited, which repairs it has
// had, and which input topics it no longer reads (its former inputs). A later repair uses that to
// leave unchanged queries alone, and to warn before it undoes an earlier repair or loses old input.
// This file updates the history at the start of an attempt.

// maxFacts limits the repairs and the former inputs in the history of one query. Beyond the limit,
// the two oldest entries become one that covers the checkpoints or the record times of both. A
// later repair may then warn needlessly, but misses no warning.
const maxFacts = 8

// Beginning describes the repair that an attempt begins.
type Beginning struct {
	// From is nil for a rebuild from an empty state. Scope may be nil.
	From  *checkpoint.Savepoint
	Scope *checkpoint.Scope
	// Kept are the output topics of the kept queries.
	Kept []string
	// TableStarts is that of a rebuild's plan.
	TableStarts tablestart.Set
}

// History returns the history of the last checkpoint with the changes of a new attempt. revision
// identifies the attempt's pipeline, and began is nil unless the attempt begins a repair.
func (j *Job) History(revision string, began *Beginning) *checkpoint.History {
	h := &checkpoint.History{Tables: map[string]string{}, Queries: map[string]checkpoint.QueryHistory{}}
	j.noteTables(h, began)

	// edit stays nil if the pipeline is the same as at the last checkpoint.
	var edit *edit
	if j.Last.Written == nil || j.Last.Written.Revision != revision {
		edit = j.edit()
	}
	for _, t := range j.sinkTopics() {
		topic := t.written.Topic
		q, options := j.Last.Written.Query(topic), j.optionsOf(topic)
		// The query or its connector options have changed, so the last checkpoint is the last with the
		// old ones.
		if q.Options != options || edit != nil && !edit.unchanged[topic] {
			q.Options, q.Edited = options, j.Last.Checkpoint
		}
		if edit != nil {
			q.FormerInputs = edit.formerInputs(topic)
		}
		// For a topic that the former pipeline wrote too, add the inputs that its query had before this
		// edit and no longer has.
		if edit != nil && includes(j.Last.Outputs, t.Topic) {
			q.FormerInputs = addInputs(q.FormerInputs, edit.leftInputs(topic, topic))
		}
		if began != nil && !slices.Contains(began.Kept, topic) {
			q = began.after(q, topic, j.Last.Checkpoint)
		}
		h.Queries[topic] = q
	}
	return h
}

// after adds this repair to q, the history of a topic, and returns the result. last is the
// checkpoint at which the replay ends.
//
// If the repair computes all rows of the topic again, the records of a former input drop out of
// them, unless the repair starts from a savepoint that already includes those records. A savepoint
// includes them if the query had stopped reading the input before it, or if it has positions in
// that input. A former input that drops out is removed from the history.
func (b *Beginning) after(q checkpoint.QueryHistory, topic string, last record.CheckpointID) checkpoint.QueryHistory {
	span := checkpoint.RepairedSpan{To: last}
	if b.From != nil {
		span.From = b.From.Checkpoint
	}
	q.Repairs = addRepair(q.Repairs, span)

	// Any other treatment may leave rows in the topic that were computed from a former input.
	if b.Scope.Of(topic).Treatment == checkpoint.Complete {
		q.FormerInputs = slices.DeleteFunc(slices.Clone(q.FormerInputs), func(in checkpoint.FormerInput) bool {
			return b.From == nil || in.Until >= span.From && !in.IsIn(b.From.Positions)
		})
	}
	return q
}

// noteTables stores a digest of the options of each table source in h. If the options have changed
// since a table was loaded, some of its rows were decoded under the old options and some under the
// new ones. Such a table goes into h.Mixed. began may be nil.
func (j *Job) noteTables(h *checkpoint.History, began *Beginning) {
	g, former := j.Settings.Graph, new(checkpoint.History)
	if j.Last.Written.HasHistory() {
		former = j.Last.Written.History
	}
	for _, s := range g.Sources {
		if !s.Shape.Table {
			continue
		}
		was, is := former.Tables[s.Name], short(topology.SourceOptions(g, s.Name))
		h.Tables[s.Name] = is
		// A table stays mixed until a repair reads it from its topic again.
		isMixed := was != "" && was != is || slices.Contains(former.Mixed, s.Name)
		if isMixed && !began.rereads(g, s.Name) {
			h.Mixed = append(h.Mixed, s.Name)
		}
	}
}

// rereads reports whether the repair replaces the rows of a table by those in its topic. It does
// not if it starts from a savepoint, takes the rows from the job's state, or has only kept queries
// that use the table. b may be nil.
func (b *Beginning) rereads(g *topology.Graph, table string) bool {
	if b == nil || b.From != nil || slices.Contains(b.Scope.StoredTables(), table) {
		return false
	}
	return !topology.Division{Topics: b.Kept}.Unused(g.Blueprint())[table]
}

// optionsOf returns a digest of the connector options of the sources and sinks of a topic's query.
func (j *Job) optionsOf(topic string) string {
	return short(topology.QueryOptions(j.Settings.Graph, topic))
}

// addRepair returns a copy of spans with added, which must end later than all others. It removes
// the parts that added covers.
func addRepair(spans []checkpoint.RepairedSpan, added checkpoint.RepairedSpan) (all []checkpoint.RepairedSpan) {
	for _, span := range spans {
		if span.From < added.From {
			span.To = min(span.To, added.From)
			all = append(all, span)
		}
	}
	all = append(all, added)
	if len(all) > maxFacts {
		all[1].From = all[0].From
		all = all[1:]
	}
	return all
}

// addInputs returns a copy of inputs, followed by added. Beyond maxFacts, it merges the oldest.
func addInputs(inputs, added []checkpoint.FormerInput) []checkpoint.FormerInput {
	all := slices.Compact(slices.Concat(inputs, added))
	for len(all) > maxFacts {
		all[1].Latest = max(all[0].Latest, all[1].Latest)
		all = all[1:]
	}
	return all
}

// HadOptions reports whether the query of a topic had the windows, watermarks and connector options of
// g at the savepoint s, as far as that is recorded. last is the job's last checkpoint.
func HadOptions(g *topology.Graph, topic string, s *checkpoint.Savepoint, last *checkpoint.Manifest) bool {
	timing, options := s.Written.Topic(topic).Timing, s.Written.Query(topic).Options
	// A stored savepoint has no history, but the job still has its options unless the query was edited since.
	if q := last.Written.Query(topic); options == "" && q.Edited < s.Checkpoint {
		options = q.Options
	}
	return (timing == "" || timing == short(topology.UseOf(g, topic).Schedule())) &&
		(options == "" || options == short(topology.QueryOptions(g, topic)))
}
