package repair

import (
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

// An upsert topic that was deleted and created again is filled from the state. During a repair, the
// filling must wait, because the state of a replay is incomplete. But the next checkpoint has the
// topic's new ID, and no longer shows the loss. So the repair keeps the former ID in its entry for
// the topic (checkpoint.Correction), and marks that entry as skipped. The first attempt after the
// repair then fills the topic.
//
// Filling deletes no key. If the pipeline that a rollback undoes has written to the new topic,
// wrong rows may therefore stay. The field From of a skipped correction tells the two cases apart:
// it is set only if the topic has no such rows. NeedsRebuild reads it.

// KnownOutputs returns the output topics of m, once with each ID under which the job has written
// their rows. If Kafka now has a topic under another ID, that topic has lost rows.
func KnownOutputs(m *checkpoint.Manifest) []checkpoint.Topic {
	known := slices.Clone(m.Outputs)
	if m.Repair != nil {
		for _, c := range m.Repair.Outputs {
			known = append(known, checkpoint.Topic{Topic: c.Topic, ID: c.TopicID})
		}
	}
	return known
}

// Recreated returns the names of the current topics that replace one of the known ones.
func Recreated(current, known []checkpoint.Topic) (names []string) {
	for _, t := range current {
		if _, isReplaced := replacedID(known, t); isReplaced {
			names = append(names, t.Topic)
		}
	}
	return names
}

// replacedID returns the ID of a known topic that t replaces. If there is none, it returns that of t.
func replacedID(known []checkpoint.Topic, t checkpoint.Topic) (_ record.TopicID, isReplaced bool) {
	for _, was := range known {
		if was.Topic == t.Topic && t.ID.Replaces(was.ID) {
			return was.ID, true
		}
	}
	return t.ID, false
}

// noteRecreated adds a skipped correction for each recreated upsert topic that r does not correct, such
// as that of a kept query.
func (j *Job) noteRecreated(r *checkpoint.Repair) {
	if r.In(checkpoint.Pausing) { // the state is still complete
		return
	}
	for _, t := range j.sinkTopics() {
		name := t.written.Topic
		id, isReplaced := replacedID(KnownOutputs(j.Last), t.Topic)
		isListed := slices.ContainsFunc(r.Outputs, func(c checkpoint.Correction) bool { return c.Topic == name })
		if t.use.Upserts && isReplaced && !isListed {
			r.Outputs = append(r.Outputs, checkpoint.Correction{
				Topic: name, TopicID: id, Skipped: "the topic was recreated", From: make([]int64, t.Partitions),
			})
		}
	}
}
