package repair

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

// A checkpoint is settled if the topics have all results of its input. A job with a TTL may never
// have one, because some record always waits. For each upsert topic, this file therefore follows
// the input of each checkpoint through the steps that hold records, in the order of the plan.
//
// For example, steps 2 and 5 hold records at every checkpoint. The input of checkpoint 10 is at step 2. At
// checkpoint 14, all records in step 2 have arrived after barrier 10, so that input is now at step 5. It has
// reached the topic once all records in step 5 have arrived after barrier 14.

// maxPending limits the checkpoints whose input is followed for one topic. A checkpoint beyond the
// limit is not followed. Its input counts as written once that of a later checkpoint has reached
// the topic.
const maxPending = 64

// pendingInput is the input up to a checkpoint, whose results may not all have reached a topic.
type pendingInput struct {
	checkpoint.Settled
	// The results have left all steps before the one numbered step. arrived is the checkpoint at whose
	// barrier that was first seen.
	step    int
	arrived record.CheckpointID
}

// waitingSteps has, for each step that holds records, the earliest checkpoint that has stored one
// of those records in that step.
type waitingSteps map[int]record.CheckpointID

// advance updates p at checkpoint n, and reports whether its results have reached the topic. They
// stay at their step while it holds a record that may be one of them. They then move to the next
// step that holds any record, or to the topic if there is none.
func (p *pendingInput) advance(n record.CheckpointID, waiting waitingSteps) bool {
	if since, holds := waiting[p.step]; holds && since <= p.arrived {
		return false
	}
	for _, step := range slices.Sorted(maps.Keys(waiting)) {
		if step > p.step {
			p.step, p.arrived = step, n
			return false
		}
	}
	return true
}

// noteSettled records, after checkpoint n, the latest input whose results have all been written:
// for the whole job, and separately for each upsert topic that has the results of later input too.
func (s *summary) noteSettled(n record.CheckpointID, all *reports) {
	read, behind := checkpoint.Settled{Checkpoint: n}, false
	for _, subtask := range slices.Sorted(maps.Keys(all.bySubtask)) {
		behind = behind || all.bySubtask[subtask].Behind
		read.Positions = append(read.Positions, all.bySubtask[subtask].Positions...)
	}
	s.read = read.Positions

	switch {
	// During a repair, the topics do not reflect the input positions, so no input counts as settled. A
	// job that catches up must know which results its correctors have, but no manifest stores that.
	case s.repair != nil && !s.repair.CatchesUp():
		s.settleAll(checkpoint.Settled{})
	// Some subtask still holds results of the input that it has read.
	case behind:
		s.settleTopics(read, all)
	default:
		s.settleAll(read)
	}
}

// settleAll records one settled input for the whole job, and forgets the progress of single topics.
func (s *summary) settleAll(at checkpoint.Settled) {
	s.written.Settled, s.written.SettledTopics, s.pending = at, nil, nil
}

// settleTopics follows each upsert topic separately, at a checkpoint that is not settled as a
// whole. read is the input of that checkpoint. settleTopics records in s.written the topics that
// have all results of a later checkpoint than the job's last settled one.
func (s *summary) settleTopics(read checkpoint.Settled, all *reports) {
	var groups []checkpoint.SettledTopics
	pending := map[string][]pendingInput{}
	for _, t := range s.written.Topics {
		// Only an upsert topic has end offsets.
		if len(t.Ends) == 0 {
			continue
		}
		reached, rest := s.advanceTopic(t.Topic, read, all)
		pending[t.Topic] = rest
		if reached.Checkpoint > s.written.Settled.Checkpoint {
			groups = withTopic(groups, t.Topic, reached)
		}
	}
	s.written.SettledTopics, s.pending = groups, pending
}

// advanceTopic returns the latest input that has reached a topic, and the input that has not.
func (s *summary) advanceTopic(
	topic string, read checkpoint.Settled, all *reports,
) (reached checkpoint.Settled, rest []pendingInput) {
	reached = s.written.SettledFor(topic)
	waiting, known := all.waitingBefore(topic)
	if !known {
		return reached, s.pending[topic]
	}

	// The input of this checkpoint joins the list at step -1, before the first step of the plan. Once
	// some input has reached the topic, all earlier input has too.
	for _, p := range append(slices.Clip(s.pending[topic]), pendingInput{Settled: read, step: -1}) {
		if p.advance(read.Checkpoint, waiting) {
			reached, rest = p.Settled, nil
		} else if len(rest) < maxPending {
			rest = append(rest, p)
		}
	}
	return reached, rest
}

// waitingBefore returns the steps that hold records for a topic. known is false if a subtask has
// unfinished work that may reach the topic, and does not report since which checkpoint. Only
// records that wait for a TTL come with that information.
func (all *reports) waitingBefore(topic string) (waiting waitingSteps, known bool) {
	waiting = waitingSteps{}
	for _, r := range all.bySubtask {
		if r.Behind && len(r.Delays) == 0 {
			return nil, false
		}
		for _, d := range r.Delays {
			switch since, holds := waiting[d.Step]; {
			case !slices.Contains(d.Topics, topic):
			case d.Since == 0:
				return nil, false
			case !holds || d.Since < since:
				waiting[d.Step] = d.Since
			}
		}
	}
	return waiting, true
}

// withTopic adds a topic to the group that is settled at the same checkpoint, or to a new group.
func withTopic(groups []checkpoint.SettledTopics, topic string, at checkpoint.Settled) []checkpoint.SettledTopics {
	for i := range groups {
		if group := &groups[i]; group.Checkpoint == at.Checkpoint {
			group.Topics = append(group.Topics, topic)
			return groups
		}
	}
	return append(groups, checkpoint.SettledTopics{Topics: []string{topic}, Settled: at})
}

// settledTopicsOf returns a copy of m.Written.SettledTopics in which each group has its input
// positions. A manifest omits them for a group that is settled at the manifest's own checkpoint,
// but the later manifests that inherit the group need them.
func settledTopicsOf(m *checkpoint.Manifest) (groups []checkpoint.SettledTopics) {
	for _, group := range m.Written.SettledTopics {
		for _, topic := range group.Topics {
			groups = withTopic(groups, topic, m.LastSettledFor(topic))
		}
	}
	return groups
}
