package setup

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/contracts/cutoff"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// If a job starts to read at 9:20, its window from 9:00 to 10:00 has only a part of its records,
// and would look like a quiet hour. A cutoff is the span of time for which the input is complete. A
// window that reaches beyond it is skipped by default. This file derives the cutoff of each
// operator from those of its sources.

// Cutoffs returns the cutoffs of the operators with windows. One that continues with its state
// keeps the stored cutoff. So does an operator with windows over a table, if a backfill computes it
// again from its migrated state (action.TableWindow with action.Migrate). The other operators derive
// theirs from ofSource, which is called at most once for each source. An operator with complete
// input has no entry.
func Cutoffs(g *dag.Graph, transitions decision.List, ofSource func(name string) cutoff.Cutoff) cutoff.ByOperator {
	stored := cutoff.ByOperator{}
	for _, t := range transitions {
		if t.Continues() || t.ComputedAs() == action.TableWindow && action.Has[action.Migrate](t.Actions) {
			stored[t.To] = action.Get[action.KeepCutoff](t.Actions).Cutoff
		}
	}

	all := cutoff.ByOperator{}
	streams := streamCutoffs{graph: g, ofSource: ofSource, known: map[string]cutoff.Cutoff{}}
	instants := streamCutoffs{graph: g, ofSource: streams.of, known: map[string]cutoff.Cutoff{}, stored: stored}
	for i := range g.Operators {
		o := &g.Operators[i]
		if !hasWindows(o) {
			continue
		}

		c, continues := stored[o.Name]
		switch {
		case continues:
		case hasInstants(o):
			c = new(instants.into(o))
		default:
			c = new(streams.into(o))
		}
		if c == nil || *c == cutoff.None() {
			continue
		}

		// The user wants the incomplete windows too, so none is skipped.
		if writesPartialWindows(g, o) {
			c = new(c.WithoutSkipping())
		}
		all[o.Name] = c
	}
	return all
}

// hasWindows reports whether the verb of o groups its input into windows.
func hasWindows(o *dag.OperatorNode) bool {
	w, ok := o.Compiled.State.(inspect.Windowed)
	return ok && w.HasWindows()
}

// hasInstants reports whether each window of o has the records of a single time. SQL uses such windows
// to group or rank the rows of an earlier window, which all have the time of its end. If that earlier
// window continues, it emits all rows of a time or none, so o has no partial period of its own.
func hasInstants(o *dag.OperatorNode) bool {
	d, ok := o.Compiled.State.(cutoff.Delayer)
	return ok && d.LastResult(0) == 0 && d.LastResult(1) == 1
}

// writesPartialWindows reports whether any source of o has time.partial_windows: write. Merged
// collects the sources upstream of all inputs.
func writesPartialWindows(g *dag.Graph, o *dag.OperatorNode) bool {
	return slices.ContainsFunc(g.Merged(o.Inputs()).Sources, func(name string) bool {
		return g.Source(name).PartialWindows
	})
}

// WithoutCutoff returns the operators that keep state about the records of a source, and have no
// windows by which to tell an incomplete result. A running count is an example: if the source
// starts at 9:20, it silently lacks the earlier records.
func WithoutCutoff(g *dag.Graph, source string) (names []string) {
	for i := range g.Operators {
		o := &g.Operators[i]
		if o.Keyed && !hasWindows(o) && slices.Contains(g.Merged(o.Inputs()).Sources, source) {
			names = append(names, o.Name)
		}
	}
	return names
}

// streamCutoffs follows the cutoffs of the sources through a graph. known caches them by stream.
type streamCutoffs struct {
	graph    *dag.Graph
	ofSource func(name string) cutoff.Cutoff
	known    map[string]cutoff.Cutoff
	// stored, if set, has the cutoffs of the operators that continue. The search ends at those that
	// have windows.
	stored cutoff.ByOperator
}

// into returns the span for which all inputs of o are complete. If o joins a stream with a table,
// the table does not count: the times of its rows are not those of the results. Tables do count if
// the first input of o is one too (o.In.Table).
func (s *streamCutoffs) into(o *dag.OperatorNode) cutoff.Cutoff {
	c := cutoff.None()
	if kept, continues := s.stored[o.Name]; continues && hasWindows(o) {
		return *cmp.Or(kept, &c)
	}
	for _, name := range o.Inputs() {
		if o.In.Table || !s.isTable(name) {
			c = c.Merge(s.of(name))
		}
	}
	return c
}

// isTable reports whether the results of a source or an operator are a table.
func (s *streamCutoffs) isTable(name string) bool {
	if o := s.graph.Operator(name); o != nil {
		return o.Out.Table
	}
	return s.graph.Source(name).Shape.Table
}

// of returns the cutoff of the results of a source or an operator. The cutoff shifts at a verb
// whose results can be later than their records (a Delayer), and at one that gives records another
// event time (Retimes).
//
// If the input is complete from 9:20, the results of hourly windows are complete only from the
// window that begins at 10:00. A second window over those results must know that.
func (s *streamCutoffs) of(name string) cutoff.Cutoff {
	c, known := s.known[name]
	if known {
		return c
	}

	if o := s.graph.Operator(name); o == nil {
		c = s.ofSource(name)
	} else if delayer, ok := o.Compiled.State.(cutoff.Delayer); ok {
		c = s.into(o).Through(delayer)
	} else if move := o.Compiled.Retimes; move != nil {
		c = s.into(o).Moved(move.Earlier.Milliseconds(), move.Later.Milliseconds())
	} else {
		c = s.into(o)
	}

	s.known[name] = c
	return c
}
