package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// An operator with dag.Shortcut.RowsOf has an empty table. Whenever an edit needs its rows, a backfill
// computes the operator from the table of the source.

// endedBypass objects to an operator that has stored nothing, and must now run.
func endedBypass(p operatorPair, _ *Transition) string {
	if p.was.Bypassed && !p.is.Bypassed && !offered(p.now).Bypass(p.is.Name) {
		return "it has not stored its rows, because they had the primary key of their source, and it now needs them"
	}
	return ""
}

// computeBypassed computes the bypassed operators among some streams, whose reader needs a scan.
func (p *backfillPlanner) computeBypassed(streams []string) error {
	for _, stream := range streams {
		o := blueprint.GraphOf(p.now).Operator(stream)
		if o == nil || p.tables[stream+stepname.Rows] != keptTable {
			continue
		}
		if was := p.before.Operator(transitionTo(p.list, stream).From); was != nil && was.Bypassed {
			if err := p.compute(o, o.From); err != nil {
				return err
			}
		}
	}
	return nil
}

// hindersBypass reports whether s has RowsOf, and the stored state rules it out. Rows under Kafka keys
// may share a primary key. An operator that has run may have entries and in-flight records.
func hindersBypass(list []Transition, s *dag.Shortcut) bool {
	return s.RowsOf != "" && slices.ContainsFunc(list, func(t Transition) bool {
		if t.To == s.Operator && t.From != "" {
			return !t.ranked.before.Operator(t.From).Bypassed
		}
		return t.To == s.RowsOf && t.kafkaKeys
	})
}
