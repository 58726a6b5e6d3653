package checkpoint

import (
	"errors"

	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/record"
)

// A manifest also carries what the job knows about its own health. Those fields are stored as
// supplements (supplements.go), with or without a transaction. They precede all other supplements,
// so a binary that does not know them takes them for the state of operators that it does not have.
// It restores the checkpoint, and leaves them out of its own manifests.
const (
	damageOperator = "weir.damage"
	totalsOperator = "weir.totals"
	ratesOperator  = "weir.rates"
	eraOperator    = "weir.era"
	sinksOperator  = "weir.sinks"
	// startsOperator has Written.TableStarts, which such a binary may leave out in the same way.
	startsOperator = "weir.table_starts"
	marksOperator  = "weir.read_marks"
	cutsOperator   = "weir.cuts"
	// appendedOperator has Written.Appended.
	appendedOperator = "weir.appended"
	// lateOperator has the entries of Damage for late records, which a binary that knows only
	// damageOperator would refuse there.
	lateOperator = "weir.late_damage"
)

// appendLasting appends the handles that m needs.
func (m *Manifest) appendLasting(states []record.StateHandle) []record.StateHandle {
	late, others := splitLate(m.Damage)
	if len(late) > 0 {
		states = append(states, supplement(lateOperator, late))
	}
	if m.Written != nil && len(m.Written.Appended) > 0 {
		states = append(states, supplement(appendedOperator, m.Written.Appended))
	}
	if len(m.Sinks.Cuts) > 0 {
		states = append(states, supplement(cutsOperator, m.Sinks.Cuts))
	}
	if len(m.Sinks.Delivered)+len(m.Sinks.KeyForms) > 0 {
		states = append(states, supplement(sinksOperator, m.Sinks))
	}
	if len(m.Marks) > 0 {
		states = append(states, supplement(marksOperator, m.Marks))
	}
	if m.Era != (Era{}) {
		states = append(states, supplement(eraOperator, m.Era))
	}
	if m.Written != nil && len(m.Written.TableStarts) > 0 {
		states = append(states, supplement(startsOperator, m.Written.TableStarts))
	}
	if len(m.Rates.Rates) > 0 {
		states = append(states, supplement(ratesOperator, m.Rates))
	}
	if len(m.Totals) > 0 {
		states = append(states, supplement(totalsOperator, m.Totals))
	}
	if len(others) > 0 {
		states = append(states, supplement(damageOperator, others))
	}
	return states
}

// unpackLasting reverses appendLasting.
func (m *Manifest) unpackLasting() error {
	return errors.Join(
		m.cutSupplement(damageOperator, &m.Damage),
		m.cutSupplement(totalsOperator, &m.Totals),
		m.cutSupplement(ratesOperator, &m.Rates),
		m.unpackTableStarts(),
		m.cutSupplement(eraOperator, &m.Era),
		m.cutSupplement(marksOperator, &m.Marks),
		m.cutSupplement(sinksOperator, &m.Sinks),
		m.cutSupplement(cutsOperator, &m.Sinks.Cuts),
		m.unpackAppended(),
		m.unpackLate(),
	)
}

func isLate(e damage.Entry) bool { return e.Kind == damage.Late }

func splitLate(all damage.List) (late, others damage.List) {
	for _, e := range all {
		if isLate(e) {
			late = append(late, e)
		} else {
			others = append(others, e)
		}
	}
	return late, others
}

func (m *Manifest) unpackLate() error {
	var late damage.List
	err := m.cutSupplement(lateOperator, &late)
	if late != nil {
		m.Damage = m.Damage.Merge(late)
	}
	return err
}

func (m *Manifest) unpackTableStarts() error {
	if m.Written == nil {
		return nil
	}
	return m.cutSupplement(startsOperator, &m.Written.TableStarts)
}
