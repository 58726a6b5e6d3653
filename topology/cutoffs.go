package topology

import (
	"github.com/weirstream/weir/internal/formats/cutoff"
	"github.com/weirstream/weir/topology/internal/compile/migrate"
	"github.com/weirstream/weir/topology/internal/compile/migrate/setup"
)

// Cutoffs returns, for each operator with windows, the event times for which its input is
// incomplete, as when its source starts within a window. transitions is the result of Compare, or
// nil for a new job. ofSource is called once for each source that feeds such an operator without
// stored state.
func (g *Graph) Cutoffs(transitions []Transition, ofSource func(name string) cutoff.Cutoff) cutoff.ByOperator {
	return setup.Cutoffs(g.inner(), migrate.Decisions(transitions), ofSource)
}

// WithoutCutoff returns the operators with state and without windows that a source feeds.
func (g *Graph) WithoutCutoff(source string) []string {
	return setup.WithoutCutoff(g.inner(), source)
}
