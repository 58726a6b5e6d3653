package kept

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// A rebuild need not read the topic of a table again, if its queries need only the current rows.
//
// The replay then starts from the rows that the job has stored for the table, and continues at the
// job's offsets in the table's topic. To that end, it restores the job's checkpoint as if the stored
// plan had nothing but that table:
//
//	stored:  customers -> customers.rows
//	replay:  customers -> customers.rows -> per_country -> countries
//
// Compared with that stored plan, all readers of the table are new, so a backfill gives them the
// stored rows.
//
// ../doc.go defines "backfill" and "in-flight record".

// OnlyTables returns a copy of a stored plan with only the given sources and their rows. It also
// clears the fields Cutoffs and Backlogs, which describe windows and TTLs of the removed operators.
func OnlyTables(stored *blueprint.Blueprint, sources []string) *blueprint.Blueprint {
	b := stored.Clone()
	b.Sources = slices.DeleteFunc(slices.Clone(b.Sources), func(s blueprint.SourceBlueprint) bool {
		return !slices.Contains(sources, s.Name)
	})
	b.Operators = slices.DeleteFunc(b.Operators, func(o blueprint.OperatorBlueprint) bool {
		return !slices.Contains(sources, stepname.Owner(o.Name))
	})
	b.Sinks, b.Cutoffs, b.Backlogs = nil, nil, nil
	return b
}

// IsStepOf reports whether destination names a step of one of the sources. destination is the text
// with which a checkpoint names the receiver of in-flight records, such as
// "operator customers.rows by key".
func IsStepOf(destination string, sources []string) bool {
	step, isStep := strings.CutPrefix(destination, physical.StepPrefix)
	return isStep && slices.Contains(sources, stepname.Owner(step))
}

// NeedsOnlyRows reports whether the stored rows of a source determine the results of all its
// readers, so that a replay need not read its topic again. The parameter now is the new pipeline,
// and list compares it with a stored plan that OnlyTables has reduced.
func NeedsOnlyRows(now *blueprint.Blueprint, source string, list decision.List) bool {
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

	g, work := now.Graph(), list.Backfill()
	// scanned has the source, and each table that is computed from its rows, directly or not.
	scanned := map[string]bool{source: true}
	for i := range g.Operators {
		o := &g.Operators[i]
		if !slices.ContainsFunc(o.Inputs(), func(input string) bool { return scanned[input] }) {
			continue
		}
		if !followsFromRows(o, work) || !feedsSink(now, o.Name) {
			return false
		}
		// The readers of o are checked in turn only if its result is a table too. The results of a
		// lookup, for example, are caused by the records of its stream, not by the stored rows.
		scanned[o.Name] = o.Out.Table
	}
	return fillsSinks(g, scanned, work)
}

// followsFromRows reports whether the backfill work can compute a reader from the current rows of
// its table alone.
func followsFromRows(o *dag.OperatorNode, work *backfill.Work) bool {
	traits := &o.Compiled.Traits
	switch {
	// These readers need every past change, not just the current rows.
	// With table: false (Unpacks), each change is a record. With StoresResults, a result may contain
	// the time of its change. With LatestWins, the order of changes decides among rows that share a
	// key, which cannot happen with UniqueKey.
	case o.Unpacks, traits.StoresResults, traits.LatestWins && !traits.UniqueKey:
		return false
	case o.Keyed:
		return work.Computes(o.Name)
	}
	// A stateless reader qualifies if it handles each row alone, as a filter or a map does.
	return o.PassesTable()
}

// fillsSinks reports whether the backfill work sends the rows to each sink that reads one of the
// tables in scanned. It is false if such a sink needs the original changes: it sets headers or
// timestamps, or its topic is not read as a table with one current row for each key.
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
