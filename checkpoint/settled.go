package checkpoint

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// A checkpoint can commit the offset of a record whose results do not exist yet, because the record
// is in flight or is buffered by an operator with a TTL, which sorts a backlog by time. So the
// offsets of the last checkpoint do not tell which input the outputs reflect. For that purpose,
// each manifest also records the last settled checkpoint and its offsets.

// Settled names the newest checkpoint whose results reflect all input before its positions, except
// for records that wait for the watermark. The zero value means that none is known.
type Settled struct {
	Checkpoint record.CheckpointID `json:"checkpoint"`
	// Positions are the input offsets of that checkpoint. They are omitted in the manifest of that
	// very checkpoint, where they would repeat Manifest.Positions.
	Positions []record.Position `json:"positions,omitempty"`
}

// LastSettled returns m itself if it is settled, and otherwise an earlier checkpoint. The results of m
// reflect at least the input before the returned positions. Only a job with transactions records this.
func (m *Manifest) LastSettled() Settled {
	switch {
	case m.Written == nil:
		return Settled{}
	case m.Written.Settled.Checkpoint == m.Checkpoint:
		return Settled{Checkpoint: m.Checkpoint, Positions: m.Positions}
	}
	return m.Written.Settled
}

// SettledTopics names upsert topics that are further along than the job as a whole, with the
// checkpoint that counts as settled for them. For example, records may wait in one query while
// another query has written all its results. Any unfinished work either does not lead to these
// topics, or comes from input after the positions of that checkpoint.
type SettledTopics struct {
	Topics []string `json:"topics"`
	Settled
}

// LastSettledFor returns the last checkpoint that was settled as far as the results in one topic
// are concerned.
func (m *Manifest) LastSettledFor(topic string) Settled {
	s := m.Written.SettledFor(topic)
	if m.Written != nil && s.Checkpoint == m.Checkpoint {
		s.Positions = m.Positions
	}
	return s
}

// SettledFor returns the settled checkpoint of a topic: its own if it has one, and otherwise that
// of the job. Unlike Manifest.LastSettledFor, it does not fill in omitted positions. w may be nil.
func (w *Written) SettledFor(topic string) Settled {
	if w == nil {
		return Settled{}
	}
	for _, group := range w.SettledTopics {
		if slices.Contains(group.Topics, topic) {
			return group.Settled
		}
	}
	return w.Settled
}

// storedSettledTopics returns the SettledTopics of m in their stored form, which omits the
// positions of a group that is settled at m itself.
func (m *Manifest) storedSettledTopics() []SettledTopics {
	groups := slices.Clone(m.Written.SettledTopics)
	for i := range groups {
		if groups[i].Checkpoint == m.Checkpoint {
			groups[i].Positions = nil
		}
	}
	return groups
}
