package checkpoint

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/internal/formats/inherited"
	"github.com/weirstream/weir/record"
)

// An upsert topic can have rows that the job's state does not explain; see package inherited. So a
// manifest has the flag Written.Inherited, and lists those topics in Written.InheritedBy.
//
// A binary refuses a manifest with a JSON member that it does not know. Both are therefore stored
// as the state handle of an operator with this reserved name, like the values in supplements.go. A
// handle with the content allTopics has no list, and covers all topics. A binary that knows only
// that form takes every such handle to cover all topics.
const inheritedOperator = "weir.inherited"

const allTopics = "true"

// HasInherited returns w.Inherited. w may be nil.
func (w *Written) HasInherited() bool { return w != nil && w.Inherited }

// appendInherited appends that handle if it is needed. w may be nil.
func appendInherited(states []record.StateHandle, w *Written) []record.StateHandle {
	switch {
	case w != nil && w.InheritedBy != nil:
		return append(states, supplement(inheritedOperator, w.InheritedBy))
	case w.HasInherited():
		return append(states, record.StateHandle{
			Operator: inheritedOperator, Backend: writtenBackend, Format: writtenFormat, Inline: []byte(allTopics),
		})
	}
	return states
}

// unpackInherited reverses appendInherited.
func (m *Manifest) unpackInherited() error {
	i := slices.IndexFunc(m.States, func(h record.StateHandle) bool { return h.Operator == inheritedOperator })
	if m.Written == nil || i < 0 {
		return nil
	}

	content := m.States[i].Inline
	m.States = slices.Delete(m.States, i, i+1)
	if bytes.Equal(content, []byte(allTopics)) {
		m.Written.Inherited = true
		return nil
	}

	marks := new(inherited.Marks)
	err := strict(content, marks)
	m.Written.Inherited, m.Written.InheritedBy = len(marks.Topics) > 0, marks
	return err
}
