package shortcut

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/rewrite"
)

const readingMore = "reading another field of those rows, or adding a topic for dead letters or late records,"

// pruneBeforeJoin drops the fields that a join only copies into columns which nothing uses. The rule
// prune_state has already dropped those that the join does not mention.
func pruneBeforeJoin(g *graph, o *dag.OperatorNode) []offer {
	if o.Op != dag.Join || g.used == nil {
		return nil
	}

	fields := make([][]string, len(o.Sides))
	var saves, hides bool
	for side := range o.Sides {
		used := g.used.byVerb(o, side, g.used.streams[o.Name])
		hides = hides || hidesChanges(used, g.watched.byVerb(o, side, g.watched.streams[o.Name]))
		fields[side] = rewrite.Kept(o.VerbInput(side), used)
		stored := storedColumns(g.Marks[o.Name], side).Names()
		saves = saves || fields[side] != nil && (stored == nil || len(fields[side]) < len(stored))
	}

	if !saves {
		return nil
	}
	s := dag.Shortcut{Operator: o.Name, Fields: fields, Follows: g.joinsBefore(o), Off: hides}
	return []offer{{s, readingMore}}
}

// joinsBefore returns the joins whose results reach o.
func (g *graph) joinsBefore(o *dag.OperatorNode) (joins []string) {
	streams := inputs(o)
	for i := range slices.Backward(g.Operators) {
		before := &g.Operators[i]
		if !slices.Contains(streams, before.Name) {
			continue
		}

		streams = append(streams, inputs(before)...)
		if before.Op == dag.Join {
			joins = append(joins, before.Name)
		}
	}
	return joins
}

// pruneTable drops the fields of a source's table that nothing uses. A table without a reader exists
// for state reads, and stays whole.
func pruneTable(g *graph, s *dag.SourceNode) []offer {
	if s.Rows == nil || s.Shape.Format != format.JSON || g.used == nil || len(g.readers[s.Name]) == 0 {
		return nil
	}

	used := g.used.byTable(s.Name, g.used.streams[s.Name])
	fields := used.With(s.Decoding.PrimaryKey()...).Names()
	if fields == nil {
		return nil
	}

	hides := hidesChanges(used, g.watched.byTable(s.Name, g.watched.streams[s.Name]))
	return []offer{{dag.Shortcut{Operator: s.Name + stepname.Rows, Fields: [][]string{fields}, Off: hides}, readingMore}}
}

// describeFields describes dag.Shortcut.Fields.
func describeFields(inputs [][]string) string {
	var parts []string
	for side, fields := range inputs {
		rows := "its rows"
		if len(inputs) > 1 {
			rows = "the " + dag.SideNames[side] + " rows"
		}
		if fields != nil {
			parts = append(parts, "only ["+strings.Join(fields, ", ")+"] of "+rows)
		}
	}
	return strings.Join(parts, " and ")
}
