package checkpoint

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/record"
)

// A manifest must stay readable for the binary from before an upgrade, so that the upgrade can be
// rolled back. But a binary refuses a JSON member that it does not know. So each newer field of
// Written is stored as a supplement: the state handle of an operator with a reserved name, which
// has the value inline. The supplements precede the handle of the appendix, which has the older
// fields.
const (
	allowanceOperator     = "weir.late_allowance"
	settledTopicsOperator = "weir.settled_topics"
	historyOperator       = "weir.history"
	settledOperator       = "weir.settled"
	latenessOperator      = "weir.lateness"
	supplementFormat      = 1
)

// appendSupplements appends the handles that m needs.
func (m *Manifest) appendSupplements(states []record.StateHandle) []record.StateHandle {
	if m.Written == nil {
		return states
	}

	// The newest kind comes first, because a binary reads the handles that it knows from the end.
	if m.Written.Late != nil {
		states = append(states, supplement(allowanceOperator, m.Written.Late))
	}
	if len(m.Written.SettledTopics) > 0 {
		states = append(states, supplement(settledTopicsOperator, m.storedSettledTopics()))
	}
	if m.Written.History != nil {
		states = append(states, supplement(historyOperator, m.Written.History))
	}
	// If m itself is the settled checkpoint, the positions are left out, because m has them anyway.
	if settled := m.Written.Settled; settled.Checkpoint == m.Checkpoint {
		states = append(states, supplement(settledOperator, Settled{Checkpoint: m.Checkpoint}))
	} else if settled.Checkpoint > 0 {
		states = append(states, supplement(settledOperator, settled))
	}
	if m.Written.Lateness.Late > 0 {
		states = append(states, supplement(latenessOperator, m.Written.Lateness))
	}
	return states
}

func supplement(name string, content any) record.StateHandle {
	text, _ := json.Marshal(content) // these types always marshal
	return record.StateHandle{Operator: name, Backend: writtenBackend, Format: supplementFormat, Inline: text}
}

// unpackSupplements reverses appendSupplements.
func (m *Manifest) unpackSupplements() error {
	if m.Written == nil {
		return nil
	}
	if err := m.cutSupplement(latenessOperator, &m.Written.Lateness); err != nil {
		return err
	}
	if err := m.cutSupplement(settledOperator, &m.Written.Settled); err != nil {
		return err
	}
	if err := m.cutSupplement(historyOperator, &m.Written.History); err != nil {
		return err
	}
	if err := m.cutSupplement(settledTopicsOperator, &m.Written.SettledTopics); err != nil {
		return err
	}
	return m.cutSupplement(allowanceOperator, &m.Written.Late)
}

// cutSupplement removes and decodes the last handle, if it has the given name.
func (m *Manifest) cutSupplement(name string, content any) error {
	last := len(m.States) - 1
	if last < 0 || m.States[last].Operator != name {
		return nil
	}

	h := m.States[last]
	m.States = m.States[:last]
	if h.Format != supplementFormat {
		return fmt.Errorf("format %d of %s: %w", h.Format, name, ErrVersion)
	}
	return strict(h.Inline, content)
}
