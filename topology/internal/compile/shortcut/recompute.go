package shortcut

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/verbs/join"
)

// An edit of the condition behind a pairing.Plan needs a backfill of the join. This file foresees the
// obstacles that package migrate would find.

func isRecomputable(o *dag.OperatorNode) bool {
	state, ok := o.Compiled.State.(interface{ Recomputable() bool })
	return ok && state.Recomputable()
}

// hindersScan reports whether one of the streams, or one before them, has final rows or a sorted copy.
func (g *graph) hindersScan(streams []string) bool {
	for i := 0; i < len(streams); i++ {
		name := streams[i]
		if rows := g.RowsOf(name); rows != nil && rows.State.Forgets() || g.Stream(name).Pace.Copied {
			return true
		}

		if o := g.Operator(name); o != nil {
			if state, joins := o.Compiled.State.(*join.State); joins && state.Forgets() || o.Compiled.MakesFinal {
				return true
			}
			streams = dag.Union(streams, inputs(o))
		}
	}
	return false
}

// takesNewRows reports whether the readers of o can follow if a backfill replaces its table. The search
// ends at each reader with state, which the edit would recompute in any case.
func (g *graph) takesNewRows(o *dag.OperatorNode) bool {
	refuses := func(reader *dag.OperatorNode) bool {
		switch {
		case reader == nil:
			return g.sharesTopic(o)
		case reader.Keyed:
			return reader.Compiled.ReportsLate // a window takes only the rows of a table that is kept
		}
		return !reader.PassesTable() || !g.takesNewRows(reader)
	}
	return !o.Unpacks && !slices.ContainsFunc(g.readers[o.Name], refuses)
}

// sharesTopic reports whether the results of o go to a topic that has another input.
func (g *graph) sharesTopic(o *dag.OperatorNode) bool {
	return slices.ContainsFunc(g.Sinks, func(own dag.SinkNode) bool {
		shares := func(other dag.SinkNode) bool { return other.Name != own.Name && own.SharesTopic(&other) }
		return slices.Contains(own.From, o.Name) && (len(own.From) > 1 || slices.ContainsFunc(g.Sinks, shares))
	})
}
