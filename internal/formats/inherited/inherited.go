// Package inherited tracks the output topics that may have rows which the job's state does not
// explain.
//
// Suppose that another job has left the row k in a topic, and that the input inserts k and deletes
// it again. The job then writes a tombstone, which removes the row. If it merged the two changes,
// they would cancel out, and the row would stay. So the steps that lead to such a topic merge no
// changes, until a repair has made the topic equal to the state.
package inherited

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/record"
)

// Cause tells how a topic has got such rows. Checkpoints store it.
type Cause string

const (
	// Records means that the topic had records before the job's first transaction in it.
	Records Cause = "earlier_records"
	// DroppedState means that an edit has dropped state from which its rows were computed.
	DroppedState Cause = "dropped_state"
	// Savepoint means that the job has gone back to a savepoint without correcting the topic.
	Savepoint Cause = "savepoint"
	// Rollback means that a rollback has yet to correct the topic. It is the only cause that a
	// repair from a savepoint ends.
	Rollback Cause = "rollback"
	// Unknown stands for any other cause, in a job whose release did not tell the topics apart.
	Unknown Cause = "unknown"
)

var texts = map[Cause]string{
	Records:      "it had records before the job first wrote it",
	DroppedState: "an edit has dropped state behind its rows",
	Savepoint:    "it may have rows from after the savepoint that the job has restored",
	Unknown:      "an earlier release has dropped state, restored a savepoint or found records in an output",
}

// Explain tells a user why the changes for a topic are not merged, and what ends that.
func (c Cause) Explain(topic string) string {
	if c == Rollback {
		return "the rollback has yet to correct it"
	}
	return texts[c] + "; weir rebuild --also " + topic +
		" turns merging on, but deletes the rows that the job's queries do not give"
}

// Marks lists those topics. The zero value has none.
type Marks struct {
	Topics map[string]Cause `json:"topics,omitempty"`
	// Corrected is the checkpoint at which a repair last removed a mark. A savepoint up to that
	// checkpoint may be from a time with inherited rows, which a rollback would bring back.
	Corrected record.CheckpointID `json:"corrected,omitempty"`
}

// Clone returns a copy of m that can be changed. m may be nil.
func (m *Marks) Clone() *Marks {
	if m == nil {
		return new(Marks)
	}
	return &Marks{Topics: maps.Clone(m.Topics), Corrected: m.Corrected}
}

// Add marks topics. A topic keeps its first cause, unless that is Rollback.
func (m *Marks) Add(cause Cause, topics ...string) {
	for _, topic := range topics {
		if m.Topics == nil {
			m.Topics = map[string]Cause{}
		}
		if was := m.Topics[topic]; was == "" || was == Rollback {
			m.Topics[topic] = cause
		}
	}
}

// Remove notes that a repair has corrected a topic by the checkpoint at.
func (m *Marks) Remove(topic string, at record.CheckpointID) {
	if m.Topics[topic] != "" {
		delete(m.Topics, topic)
		m.Corrected = at
	}
}

// Names returns the marked topics in order. m may be nil.
func (m *Marks) Names() []string {
	if m == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(m.Topics))
}

// Of returns the cause of a topic's mark, or "". m may be nil.
func (m *Marks) Of(topic string) Cause {
	if m == nil {
		return ""
	}
	return m.Topics[topic]
}
