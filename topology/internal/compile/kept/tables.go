package kept

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// A rebuild need not read the topic of a table again, if its queries need only the current rows.
//
// A replay can begin with the job's rows of a table, and at the job's offsets in its topic. It then
// restores a plan with nothing but that table:
//
//	stored:  customers -> customers.rows
//	replay:  customers -> customers.rows -> per_country -> countries
//
// All readers are new in that comparison, so a backfill gives them the stored rows.
//
// ../doc.go defines "backfill" and "in-flight record".

// OnlyTables returns a copy of a stored plan with only the given sources and their rows. Cutoffs
// and Backlogs go too, because they concern the windows and the TTLs of the removed operators.
func OnlyTables(stored *blueprint.Blueprint, sources []string) *blueprint.Blueprint {
	b := blueprint.Clone(stored)
	b.Sources = slices.DeleteFunc(slices.Clone(b.Sources), func(s blueprint.SourceBlueprint) bool {
		return !slices.Contains(sources, s.Name)
	})
	b.Operators = slices.DeleteFunc(b.Operators, func(o blueprint.OperatorBlueprint) bool {
		return !slices.Contains(sources, stepname.Owner(o.Name))
	})
	b.Sinks, b.Cutoffs, b.Backlogs = nil, nil, nil
	return b
}

// IsStepOf reports whether a stored destination of in-flight records is a step of one of the
// sources, such as "operator customers.rows by key".
func IsStepOf(destination string, sources []string) bool {
	step, isStep := strings.CutPrefix(destination, physical.StepPrefix)
	return isStep && slices.Contains(sources, stepname.Owner(step))
}

// NeedsOnlyRows reports whether the stored rows of a source determine the results of all its
// readers, so that a replay need not read its topic again. The parameter now is the new pipeline,
// and list compares it with a stored plan that OnlyTables has reduced.
func NeedsOnlyRows(now *blueprint.Blueprint, source string, list []migrate.Transition) bool {
	// A warning about a field concerns its stored values, as when the source now decodes a decimal
	// in another way. Only reading the topic again corrects those.
	misreadsColumn := func(c decision.Change) bool { return c.Warning && c.Field != "" }
	// The rows are unusable if the edit discards them (Losses), or reads a column that they lack
	// (Nulls).
	for i := range list {
		if t := &list[i]; len(t.Losses())+len(t.Nulls()) > 0 || slices.ContainsFunc(t.Changes, misreadsColumn) {
			return false
		}
	}

	g, work := blueprint.GraphOf(now), migrate.BackfillOf(list)
	scanned := map[string]bool{source: true} // the streams that have the rows, or results that follow from them
	for i := range g.Operators {
		o := &g.Operators[i]
		if !slices.ContainsFunc(o.Inputs(), func(input string) bool { return scanned[input] }) {
			continue
		}
		if !followsFromRows(o, work) || !feedsSink(now, o.Name) {
			return false
		}
		// The search goes on only through results that are a table.
		scanned[o.Name] = o.Out.Table
	}
	return fillsSinks(g, scanned, work)
}

// followsFromRows reports whether the backfill work can compute a reader from the current rows of
// its table alone.
func followsFromRows(o *dag.OperatorNode, work *backfill.Work) bool {
	traits := &o.Compiled.Traits
	switch {
	// These need the history. With table: false (Unpacks), each change is a record. With
	// StoresResults, a result may contain the time of its change. With LatestWins, the order of
	// changes decides among rows that share a key.
	case o.Unpacks, traits.StoresResults, traits.LatestWins && !traits.UniqueKey:
		return false
	case o.Keyed:
		return work.Computes(o.Name)
	}
	// A stateless reader qualifies if it handles each row alone, as a filter or a map does.
	return o.PassesTable()
}

// fillsSinks reports whether the backfill work sends the rows to each sink of the scanned streams.
// It is false if such a sink needs the original changes: it sets headers or timestamps, or its
// topic is not read as rows by key.
func fillsSinks(g *dag.Graph, scanned map[string]bool, work *backfill.Work) bool {
	for i := range g.Sinks {
		k := &g.Sinks[i]
		for n, stream := range k.From {
			attributes := k.Inputs[n].Attributes
			needsChanges := !g.IsReadAsRows(k) || attributes.SetsHeaders() || attributes.SetsTimestamp()
			if scanned[stream] && (needsChanges || work.Sink(k.Name, stream) == nil) {
				return false
			}
		}
	}
	return true
}
