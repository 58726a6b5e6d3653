package checkpoint

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/record"
)

// Lateness tells how many input records of a job were late. The counts are approximate.
type Lateness struct {
	Late int64 `json:"late"`
	Read int64 `json:"read"`
}

// Doubts are the signs that a replay has not read the input as the job did.
type Doubts struct {
	// Late counts the late records of the replay. Expected is the job's number for as much input.
	Late     int64 `json:"late,omitempty"`
	Expected int64 `json:"expected,omitempty"`
	// Redriven is true if the replay has left out a redriven record whose original is in another
	// topic.
	Redriven bool `json:"redriven,omitempty"`
}

// A manifest stores Written.Lateness as a state handle before its appendix, once a record was late.
// An earlier release would refuse a new member of the appendix.
const (
	latenessOperator = "weir.lateness"
	latenessFormat   = 1
)

// appendLateness appends that handle if it is needed. w may be nil.
func appendLateness(states []record.StateHandle, w *Written) []record.StateHandle {
	if w == nil || w.Lateness.Late == 0 {
		return states
	}
	text, _ := json.Marshal(w.Lateness) // this type always marshals
	return append(states, record.StateHandle{
		Operator: latenessOperator, Backend: writtenBackend, Format: latenessFormat, Inline: text,
	})
}

// unpackLateness reverses appendLateness.
func (m *Manifest) unpackLateness() error {
	last := len(m.States) - 1
	if m.Written == nil || last < 0 || m.States[last].Operator != latenessOperator {
		return nil
	}

	h := m.States[last]
	m.States = m.States[:last]
	if h.Format != latenessFormat {
		return fmt.Errorf("format %d of the late records: %w", h.Format, ErrVersion)
	}
	return strict(h.Inline, &m.Written.Lateness)
}
