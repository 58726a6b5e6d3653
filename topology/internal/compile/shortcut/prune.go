package shortcut

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/logical"
	"github.com/weirstream/weir/topology/internal/compile/rewrite"
)

const readingMore = "reading another field of those rows, or adding a topic for dead letters or late records,"

// pruneBeforeJoin drops the fields that a join only copies into columns which nothing uses. The rule
// prune_state has already dropped those that the join does not mention.
func pruneBeforeJoin(g *graph, o *dag.OperatorNode) []offer {
	if o.Op != logical.Join || g.used == nil {
		return nil
	}

	n := g.Logical.Node(o.Name)
	fields := make([][]string, len(n.Inputs))
	saves := false
	for side, in := range n.Inputs {
		fields[side] = rewrite.Kept(&in.Shape, g.used.read[n].Inputs[side])
		stored := storedColumns(n, side).Names()
		saves = saves || fields[side] != nil && (stored == nil || len(fields[side]) < len(stored))
	}

	if !saves {
		return nil
	}
	s := dag.Shortcut{Operator: o.Name, Fields: fields, Follows: g.joinsBefore(o), Off: g.used.hidesChanges(n)}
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
		if before.Op == logical.Join {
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

	n := g.Logical.Node(s.Name + stepname.Rows)
	fields := g.used.read[n].Inputs[0].With(s.Decoding.PrimaryKey()...).Names()
	if fields == nil {
		return nil
	}
	return []offer{{dag.Shortcut{Operator: n.Name, Fields: [][]string{fields}, Off: g.used.hidesChanges(n)}, readingMore}}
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
