package kept

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
)

// A repair ends with two states: the former one from before the repair, and the replayed one. This
// file decides which of them each step restores. If the topic counts is kept:
//
//	clicks -> count -> counts  clicks and count restore the former state
//	orders -> sum   -> totals  orders and sum restore the replayed state
//
// ../doc.go defines "transition".

// Division tells which part of a pipeline continues from the former state.
type Division struct {
	// Topics are the kept outputs.
	Topics []string
	// Owners are the sources and operators whose steps restore the former state.
	Owners []string
}

// Divide returns the division of b for the kept topics. incomplete names the sources whose old
// records the replay cannot read, as after Kafka's retention. An operator that also serves another
// output takes the replayed state, unless it reads such a source, or only gives a table the key of
// a kept join.
func Divide(b *blueprint.Blueprint, topics, incomplete []string) Division {
	d := Division{Topics: topics}
	shared := d.feedingOthers(b)
	for _, name := range slices.Sorted(maps.Keys(feeding(b, topics...))) {
		if !shared[name] || readsAny(b, name, incomplete) {
			d.Owners = append(d.Owners, name)
		}
	}
	for _, o := range b.Graph().Operators {
		if !d.Keeps(o.Name) && d.rekeysForKeptReaders(b, &o) {
			d.Owners = append(d.Owners, o.Name)
		}
	}
	slices.Sort(d.Owners)
	return d
}

// rekeysForKeptReaders reports whether o only gives the table of a source another key, and all its
// readers are kept. SQL puts such an operator before a lookup in a Debezium table:
//
//	customers -> by_id -> lookup
//	orders    ---------->
//
// If the lookup is kept, it stores the rows that by_id has passed on, so both must have the former
// state. The rows of customers are the same in both states.
func (d Division) rekeysForKeptReaders(b *blueprint.Blueprint, o *dag.OperatorNode) bool {
	if !o.Compiled.Traits.Ranked.OnlyRekeys {
		return false
	}
	tables := b.Operator(o.Name).Mirrors
	isComputed := func(table string) bool { return b.Source(stepname.Owner(table)) == nil }
	feedsSink := func(k blueprint.SinkBlueprint) bool { return slices.Contains(k.From, o.Name) }
	// o must read only tables of sources, whose rows the replay does not change. No sink may read
	// o. The loop below then checks that each operator that reads o is a kept join.
	if len(tables) == 0 || slices.ContainsFunc(tables, isComputed) || slices.ContainsFunc(b.Sinks, feedsSink) {
		return false
	}

	readers := 0
	for _, reader := range b.Graph().Operators {
		if !slices.Contains(reader.Inputs(), o.Name) {
			continue
		}
		if !d.Keeps(reader.Name) || reader.Op != dag.Join {
			return false
		}
		readers++
	}
	return readers > 0
}

// readsAny reports whether stream is one of the sources, or lies downstream of one.
func readsAny(b *blueprint.Blueprint, stream string, sources []string) bool {
	return slices.ContainsFunc(sources, func(source string) bool { return b.Reaches(source, []string{stream}) })
}

// Uncovered returns a step with state that reads an incomplete source and feeds no sink, or "".
// Only the state that feeds a kept output is preserved, so the replay would lose the history in
// such a step.
func (d Division) Uncovered(b *blueprint.Blueprint, incomplete []string) string {
	others := d.feedingOthers(b)
	for _, o := range b.Operators {
		// The step feeds neither a kept topic, for which Divide would keep it, nor any other topic.
		if o.HasState() && !d.Keeps(o.Name) && !others[stepname.Owner(o.Name)] && readsAny(b, o.Name, incomplete) {
			return o.Name
		}
	}
	return ""
}

// SharesState reports whether a step with state serves both a kept output and another one.
func (d Division) SharesState(b *blueprint.Blueprint) bool {
	own, others := feeding(b, d.Topics...), d.feedingOthers(b)
	return slices.ContainsFunc(b.Operators, func(o blueprint.OperatorBlueprint) bool {
		owner := stepname.Owner(o.Name)
		return o.HasState() && own[owner] && others[owner]
	})
}

// feedingOthers returns the sources and the operators whose records reach a topic that is not kept.
func (d Division) feedingOthers(b *blueprint.Blueprint) map[string]bool {
	var others []string
	for _, k := range b.Sinks {
		if !slices.Contains(d.Topics, k.Topic) {
			others = append(others, k.Topic)
		}
	}
	return feeding(b, others...)
}

// feeding returns the sources and the operators whose records reach one of the topics.
func feeding(b *blueprint.Blueprint, topics ...string) map[string]bool {
	var streams []string
	for _, k := range b.Sinks {
		if slices.Contains(topics, k.Topic) {
			streams = dag.Union(streams, k.From)
		}
	}

	owners := map[string]bool{}
	// Skipping visits each operator upstream, and returns the sources at which the walk ends.
	sources := b.Skipping(streams, func(o *blueprint.OperatorBlueprint) bool {
		owners[stepname.Owner(o.Name)] = true
		return true
	})
	for _, name := range sources {
		owners[name] = true
	}
	return owners
}

// Keeps reports whether a step restores the former state.
func (d Division) Keeps(step string) bool { return slices.Contains(d.Owners, stepname.Owner(step)) }

// Replayed returns the graph that is compared with the replayed state. The optimizer can run two
// equal operators as one; that is a shortcut with SameAs. The result lacks those shortcuts that
// pair a kept operator with a replayed one, because their states differ.
func Replayed(g *dag.Graph, d Division) *dag.Graph {
	apart := *g
	apart.Shortcuts = slices.DeleteFunc(slices.Clone(g.Shortcuts), func(s *dag.Shortcut) bool {
		return s.SameAs != "" && d.Keeps(s.Operator) != d.Keeps(s.SameAs)
	})
	return &apart
}

// Continued returns the graph that is compared with the former state. It has only the operators and
// sinks of the kept queries, so that a change of another query cannot affect whether a shared step
// may keep its state.
func Continued(g *dag.Graph, d Division) *dag.Graph {
	needed := feeding(blueprint.Of(g), d.Topics...)
	unneeded := func(name string) bool { return !needed[stepname.Owner(name)] }

	part := Replayed(g, d)
	part.Shortcuts = slices.DeleteFunc(part.Shortcuts, func(s *dag.Shortcut) bool {
		// Drop the shortcuts that involve an operator which is left out. SameAs names an equal
		// operator that would run in place of s.Operator.
		return unneeded(s.Operator) || s.SameAs != "" && unneeded(s.SameAs)
	})
	part.Operators = slices.DeleteFunc(slices.Clone(g.Operators), func(o dag.OperatorNode) bool {
		return unneeded(o.Name)
	})
	part.Sinks = slices.DeleteFunc(slices.Clone(g.Sinks), func(k dag.SinkNode) bool {
		return !slices.Contains(d.Topics, k.Topic)
	})
	return part
}

// Split returns the transitions of the kept steps, and all others.
func (d Division) Split(list decision.List) (kept, others decision.List) {
	for _, t := range list {
		if d.Keeps(t.To) {
			kept = append(kept, t)
		} else {
			others = append(others, t)
		}
	}
	return kept, others
}
