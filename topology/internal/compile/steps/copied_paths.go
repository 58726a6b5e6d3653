package steps

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/verb"
)

// After map: {what: order.event}, the path what.ticket of each result is order.event.ticket of the
// input record that the result has its headers from. This file follows such copies back to the
// sources. It stops at an operator that may give a result the headers of another record.

// CopiedFrom takes a path into the values of streams. It returns the sources in all of whose records
// that part is an unchanged copy, each with the path of the original. The empty path is the value.
func CopiedFrom(g *dag.Graph, streams, path []string) map[string][]string {
	s := copySearch{graph: g, paths: map[string][]string{}, lost: map[string]bool{}, seen: map[string][][]string{}}
	s.follow(streams, path)
	maps.DeleteFunc(s.paths, func(source string, _ []string) bool { return s.lost[source] || len(s.seen[source]) > 1 })
	return s.paths
}

type copySearch struct {
	graph *dag.Graph
	// paths has the results so far. lost has the streams in some of whose records the part is computed.
	paths map[string][]string
	lost  map[string]bool
	// seen has the paths that were followed, by stream.
	seen map[string][][]string
}

func (s *copySearch) follow(streams, path []string) {
	for _, name := range streams {
		if slices.ContainsFunc(s.seen[name], func(p []string) bool { return slices.Equal(p, path) }) {
			continue
		}
		s.seen[name] = append(s.seen[name], path)

		o := s.graph.Operator(name)
		if o == nil {
			s.paths[name] = path
		} else if from, isCopy := inputPath(o, path); isCopy {
			s.follow(o.From, from)
		} else {
			s.lose(o.Inputs())
		}
	}
}

// lose marks streams, and all that is upstream of them.
func (s *copySearch) lose(streams []string) {
	for _, name := range streams {
		if s.lost[name] {
			continue
		}
		s.lost[name] = true
		if o := s.graph.Operator(name); o != nil {
			s.lose(o.Inputs())
		}
	}
}

// inputPath returns the path into the left input of o of which a part of its results is a copy.
func inputPath(o *dag.OperatorNode, path []string) (_ []string, isCopy bool) {
	switch {
	case o.Op == dag.TopN, o.Compiled.Traits.LatestWins, o.Rows != nil:
		return nil, false
	case o.KeepsFields():
		return editedPath(o.Edits(), path)
	case len(path) == 0, o.Op != dag.Project && !enriches(o):
		return nil, false
	}

	i := slices.IndexFunc(o.Outputs, func(out dag.OutputField) bool { return out.Name == path[0] })
	if i < 0 || len(o.Outputs[i].Programs) != 1 {
		return nil, false
	}
	from, isCopy := CopiedPath(o.Outputs[i].Programs[0])
	if !isCopy || o.Sides == nil {
		return slices.Concat(from, path[1:]), isCopy
	}
	// SQL writes left.event as one name.
	side, field := expression.SideOf(from[0])
	if field != "" {
		return slices.Concat([]string{field}, from[1:], path[1:]), side == verb.Left
	}
	return slices.Concat(from[1:], path[1:]), side == verb.Left && len(from) > 1
}

// enriches reports whether o joins each record of a stream with a table.
func enriches(o *dag.OperatorNode) bool {
	return o.Op == dag.Join && !o.Out.Table && !o.Sides[verb.Left].Shape.Table && o.Sides[verb.Right].Shape.Table
}

// editedPath is inputPath for an operator that sets or drops single fields, or none.
func editedPath(edits []verb.Edit, path []string) (_ []string, isCopy bool) {
	var touching []verb.Edit
	for _, e := range edits {
		if n := min(len(e.Path), len(path)); slices.Equal(e.Path[:n], path[:n]) {
			touching = append(touching, e)
		}
	}
	if len(touching) == 0 {
		return path, true
	}

	e := touching[0]
	if len(touching) > 1 || len(e.Path) > len(path) || e.Assigned() == nil {
		return nil, false
	}
	from, isCopy := CopiedPath(dag.ProgramOf(e.Assigned()))
	return slices.Concat(from, path[len(e.Path):]), isCopy
}

// CopiedPath returns the path of the field that p only reads. In SQL, that includes the conversions
// which leave each part of a value in its place.
func CopiedPath(p *expression.Program) (path []string, isCopy bool) {
	if e := SQL(p.Source()); e != nil {
		return copiedInSQL(e)
	}
	if _, isColumn := p.Scalar().Root.(scalar.Column); !isColumn || len(p.Paths()) != 1 || len(p.Paths()[0]) == 0 {
		return nil, false
	}
	return p.Paths()[0], true
}

func copiedInSQL(e *expr.Expr) (path []string, isCopy bool) {
	switch {
	case e.Op == expr.Field:
		return []string{e.Name}, true
	case e.Calls("JSON_TIME"), e.Op == expr.Cast && sameMembers(e.Type, e.Args[0].Type):
		return copiedInSQL(e.Args[0])
	case e.Calls("ITEM") && e.Args[0].Type.Kind == types.Struct && e.Args[1].Op == expr.Literal:
		path, isCopy = copiedInSQL(e.Args[0])
		return append(path, e.Args[1].Name), isCopy
	}
	return nil, false
}

// sameMembers reports whether two types have the same kind and the same names of members, at each
// depth. All kinds of times count as one, and so do those of integers.
func sameMembers(a, b types.Type) bool {
	return (a.Kind == b.Kind || a.IsTemporal() && b.IsTemporal() || a.IsInteger() && b.IsInteger()) &&
		slices.EqualFunc(a.Members(), b.Members(), func(x, y types.Member) bool {
			return x.Name == y.Name && sameMembers(x.Type, y.Type)
		})
}
