package repair

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/inherited"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// No changes are merged for a topic that may have rows which the state does not explain; see package
// inherited. This file finds those topics at the start of an attempt.

// Start tells how an attempt differs from the last checkpoint.
type Start struct {
	// Savepoint is the origin of the attempt's state, or nil. ByFlag is true if the attempt restores
	// it for --from-savepoint.
	Savepoint *checkpoint.Origin
	ByFlag    bool
	// Began is nil unless the attempt begins a repair. Repair is nil unless it runs one.
	Began       *Beginning
	Repair      *checkpoint.Repair
	Transitions []topology.Transition
}

// MarkInherited sets w.Inherited and w.InheritedBy. w is the result of Job.Written.
func (j *Job) MarkInherited(ctx context.Context, w *checkpoint.Written, start Start) {
	marks := InheritedAfter(j.Plan, j.Last, start)
	for _, t := range w.Topics {
		// The topic has records although the last checkpoint's transaction did not cover it, so they
		// may be from someone else.
		if len(t.Ends) > 0 && slices.Max(t.Ends) > 0 && !j.hasCommittedTo(t.Topic) && !j.hasOnlyAborted(ctx, t) {
			marks.Add(inherited.Records, t.Topic)
		}
	}

	w.Inherited = len(marks.Topics) > 0
	// A job from a savepoint needs even an empty list, because no list would stand for all topics.
	if w.Inherited || marks.Corrected > 0 || start.Savepoint != nil {
		w.InheritedBy = marks
	}
}

// hasCommittedTo reports whether a topic was part of the transaction of the last checkpoint.
func (j *Job) hasCommittedTo(topic string) bool {
	named := func(o checkpoint.Topic) bool { return o.Topic == topic }
	return j.Last.Transaction != record.Identity{} && slices.ContainsFunc(j.Last.Outputs, named)
}

// hasOnlyAborted reports whether all records that a topic has ever had were aborted, as after a new
// job has restarted before its first commit. It is false if that cannot be found out.
func (j *Job) hasOnlyAborted(ctx context.Context, written checkpoint.WrittenTopic) bool {
	ctx, cancel := context.WithTimeout(ctx, abortedSearch)
	defer cancel()
	client, err := scan.Open(ctx, j.Settings.Kafka)
	if err != nil {
		return false
	}
	defer client.Close()

	t, err := client.Describe(ctx, written.Topic)
	if err != nil || len(t.Spans) < len(written.Ends) {
		return false
	}
	for p, end := range written.Ends {
		if t.Spans[p].From > 0 || t.Spans[p].To < end { // trimmed, or in an open transaction
			return false
		}
	}
	return client.Each(ctx, t, t.Spans, func(*scan.Record) error { return errCommitted }) == nil
}

// abortedSearch limits the time by which hasOnlyAborted delays a start.
const abortedSearch = 5 * time.Second

var errCommitted = errors.New("the topic has a committed record")

// InheritedAfter returns the marks of an attempt that runs p after the checkpoint last. It leaves out
// the new topics that have records, because only Kafka can tell those.
func InheritedAfter(p *topology.Plan, last *checkpoint.Manifest, start Start) *inherited.Marks {
	all := rowTopics(p)
	marks := storedMarks(last, all)
	applyCorrections(marks, last)

	// A rollback that has ended, or was given up, has not corrected the topics that still wait for it.
	for topic, cause := range marks.Topics {
		if cause == inherited.Rollback && !start.Repair.In(checkpoint.Replaying, checkpoint.Correcting) {
			marks.Add(inherited.Savepoint, topic)
		}
	}

	switch began := start.Began; {
	case start.ByFlag:
		marks.Add(inherited.Savepoint, all...)
	case began != nil && began.From != nil:
		isKept := func(topic string) bool { return slices.Contains(began.Kept, topic) }
		replayed := slices.DeleteFunc(slices.Clone(all), isKept)
		// The repair restores the rows of the savepoint's time, which may include inherited ones.
		if began.From.Checkpoint <= marks.Corrected || start.Repair == nil {
			marks.Add(inherited.Savepoint, replayed...)
		} else if start.Repair.Rebuilding == nil {
			marks.Add(inherited.Rollback, replayed...)
		}
	case start.Savepoint != nil && (last.Savepoint == nil || start.Savepoint.Digest != last.Savepoint.Digest):
		marks.Add(inherited.Savepoint, all...)
	}

	marks.Add(inherited.DroppedState, topicsBehindLosses(p, last, start.Transitions)...)
	return marks
}

// storedMarks returns a copy of the marks of a checkpoint. A checkpoint without the list
// InheritedBy tells only that some topic is affected, so all are marked then.
func storedMarks(m *checkpoint.Manifest, all []string) *inherited.Marks {
	if m.Written != nil && m.Written.InheritedBy != nil {
		return m.Written.InheritedBy.Clone()
	}

	marks := new(inherited.Marks)
	if m.Written.HasInherited() || m.Savepoint != nil {
		marks.Add(inherited.Unknown, all...)
	}
	return marks
}

// applyCorrections removes the marks that a repair has made needless, if it has ended with m. A
// rollback corrects only what the job has written since the savepoint, so it ends only its own mark.
func applyCorrections(marks *inherited.Marks, m *checkpoint.Manifest) {
	r := m.Repair
	if !r.In(checkpoint.Correcting) || !r.Done {
		return
	}

	for _, c := range r.Corrected() {
		undoes := r.Rebuilding == nil && marks.Topics[c.Topic] == inherited.Rollback
		if len(Shortfalls(&c)) == 0 && (undoes || ReplacesAllRows(r, &c)) {
			marks.Remove(c.Topic, m.Checkpoint)
		}
		// The rows that a rebuild from a savepoint has left may be newer than its state.
		if len(Shortfalls(&c)) > 0 && r.Rebuilding != nil && m.Savepoint != nil {
			marks.Add(inherited.Savepoint, c.Topic)
		}
	}
}

// rowTopics returns the output topics of p in which a record replaces the row of its key.
func rowTopics(p *topology.Plan) (topics []string) {
	for i := range p.Outputs {
		if p.Outputs[i].Rows {
			topics = append(topics, p.Outputs[i].Topic)
		}
	}
	return topics
}

// topicsBehindLosses returns those of rowTopics whose rows may come from state that an edit drops. The
// step with the loss may lead to the topic in the plan of last, or in p. If it leads to no sink in
// either, its effect is unknown, and it counts for all topics.
func topicsBehindLosses(p *topology.Plan, last *checkpoint.Manifest, list []topology.Transition) (topics []string) {
	losing := slices.DeleteFunc(slices.Clone(list), func(t topology.Transition) bool { return len(t.Losses()) == 0 })
	if len(losing) == 0 {
		return nil
	}
	before, err := topology.ParseBlueprint([]byte(last.Plan))
	if err != nil { // the state is not from a checkpoint
		return rowTopics(p)
	}

	now := p.Blueprint()
	for i := range losing {
		sinks := slices.Concat(sinksBehind(before, losing[i].From), sinksBehind(now, losing[i].To))
		for _, topic := range rowTopics(p) {
			mayWrite := func(k topology.SinkBlueprint) bool { return k.Routed || k.Topic == topic }
			if len(sinks) == 0 || slices.ContainsFunc(sinks, mayWrite) {
				topics = append(topics, topic)
			}
		}
	}
	return topics
}

// sinksBehind returns the sinks to which a step leads, or any other step of its operator or source.
// step may be empty.
func sinksBehind(b *topology.Blueprint, step string) (sinks []topology.SinkBlueprint) {
	fed := map[string]bool{stepname.Owner(step): true}
	isFed := func(input string) bool { return fed[stepname.Owner(input)] }
	for i := range b.Operators { // an operator comes after its inputs
		if o := &b.Operators[i]; slices.ContainsFunc(o.From, isFed) {
			fed[stepname.Owner(o.Name)] = true
		}
	}

	for _, k := range b.Sinks {
		if slices.ContainsFunc(k.From, isFed) {
			sinks = append(sinks, k)
		}
	}
	return sinks
}
