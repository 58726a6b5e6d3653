package topology

import (
	"github.com/weirstream/weir/internal/contracts/cutoff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/setup"
)

// If a job starts to read at 9:20, its window from 9:00 to 10:00 has only a part of its records,
// and would look like a quiet hour. A cutoff is the span of event time for which an input is
// complete. By default, a window that reaches beyond it is not written.

// Cutoffs returns the cutoff of each operator with windows whose input is incomplete. An operator
// that continues with its state keeps its stored cutoff. The others derive theirs from their
// sources, for each of which ofSource is called at most once. transitions is the result of Compare,
// or nil for a new job.
func (g *Graph) Cutoffs(transitions []Transition, ofSource func(name string) cutoff.Cutoff) cutoff.ByOperator {
	return setup.Cutoffs(g.inner(), transitions, ofSource)
}

// WithoutCutoff returns the operators with state and without windows that a source feeds. No cutoff
// protects them: if the source starts at 9:20, a running count silently lacks the earlier records.
func (g *Graph) WithoutCutoff(source string) []string {
	return setup.WithoutCutoff(g.inner(), source)
}
