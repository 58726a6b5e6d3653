package checkpoint

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// An upsert topic can have rows that the job's state does not explain, because they were there
// before the job, or because an edit has dropped state. A repair must know that, so a manifest has
// the flag Written.Inherited.
//
// An earlier release would refuse a manifest with a new JSON member. The flag is therefore stored
// as the state handle of an operator with this reserved name, like the values in supplements.go.
const inheritedOperator = "weir.inherited"

// HasInherited returns w.Inherited. w may be nil.
func (w *Written) HasInherited() bool { return w != nil && w.Inherited }

// appendInherited appends that handle if it is needed. w may be nil.
func appendInherited(states []record.StateHandle, w *Written) []record.StateHandle {
	if !w.HasInherited() {
		return states
	}
	return append(states, record.StateHandle{
		Operator: inheritedOperator, Backend: writtenBackend, Format: writtenFormat, Inline: []byte("true"),
	})
}

// unpackInherited reverses appendInherited.
func (m *Manifest) unpackInherited() {
	i := slices.IndexFunc(m.States, func(h record.StateHandle) bool { return h.Operator == inheritedOperator })
	if m.Written != nil && i >= 0 {
		m.Written.Inherited = true
		m.States = slices.Delete(m.States, i, i+1)
	}
}
