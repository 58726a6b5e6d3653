package dag

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A sink is a copy of a source's table if only maps and filters lie between them. Its key then
// follows from the source's key alone, so a tombstone tells which row to delete even if the job has
// never seen that row. This file finds the copies; unknown.go in runtime/change tells what they do
// with such a deletion.

// Copies describes the copies of a graph.
type Copies struct {
	// Streams has the sources and operators whose changes go to a copy.
	Streams map[string]bool
	// Filtered has, for each source, the columns on which the filters of its copies depend. It has no
	// entry if those have no filter.
	Filtered map[string]needed.Columns
}

// FindCopies returns the copies of g.
func (g *Graph) FindCopies() Copies {
	all := Copies{Streams: map[string]bool{}, Filtered: map[string]needed.Columns{}}
	for i := range g.Sinks {
		for _, from := range g.Sinks[i].From {
			if source, path := g.copiedBy(&g.Sinks[i], from); source != nil {
				all.add(source, path)
			}
		}
	}
	return all
}

// add adds a copy. path has its operators, from the sink to the source.
func (c Copies) add(source *SourceNode, path []*OperatorNode) {
	c.Streams[source.Name] = true
	var columns needed.Columns
	filtered := false
	for _, o := range path {
		c.Streams[o.Name] = true
		filtered = filtered || o.Compiled.Traits.Filters
		if filtered {
			columns = o.columnsFor(verb.Left, columns)
		}
	}
	if filtered {
		c.Filtered[source.Name] = c.Filtered[source.Name].Union(columns)
	}
}

// IsCopy reports whether one input of a sink is a copy.
func (g *Graph) IsCopy(k *SinkNode, from string) bool {
	source, _ := g.copiedBy(k, from)
	return source != nil
}

// copiedBy returns the source of which one input of a sink is a copy, or nil. path has the operators
// between them, from the sink to the source.
//
// Whether a repeated tombstone counts as unknown depends on timing. A topic that gets its changes in
// the order of time must get the same records in each run, so it is no copy unless it feeds a table.
func (g *Graph) copiedBy(k *SinkNode, from string) (_ *SourceNode, path []*OperatorNode) {
	o := g.Operator(from)
	for ; o != nil && o.copiesRows(); o = g.Operator(from) {
		path, from = append(path, o), o.From[0]
	}

	s := g.Source(from)
	switch {
	case s == nil, s.Rows == nil, k.Route != nil, !g.WritesRows(k):
		return nil, nil
	case s.Time.IsEventTime() && !s.OrderOnDemand && !DecodesKeys(k):
		return nil, nil
	}
	return s, path
}

// copiesRows reports whether o has at most one result for each row of one table, under the same key,
// and stores nothing.
func (o *OperatorNode) copiesRows() bool {
	splits := o.Branch || len(o.Compiled.Branches) > 0 || o.ExpandsTable()
	builtIn := o.Op != Extension && !o.Compiled.Async && !o.ByKey()
	return o.ForwardsChanges() && builtIn && !splits && len(o.From) == 1 && o.Key == nil && o.Sides == nil &&
		!o.DeletesExcusedRows()
}

// UnknownDeletions tells what the table of a source does with the deletion of a key that it lacks.
func (g *Graph) UnknownDeletions(source string) (u stage.UnknownDeletions) {
	for i := range g.Sinks {
		k := &g.Sinks[i]
		for _, from := range k.From {
			switch copied, _ := g.copiedBy(k, from); {
			case copied != nil:
				u.Passes = u.Passes || copied.Name == source
			case g.WritesRows(k) && slices.Contains(g.Stream(from).Lineage.Tables, source):
				u.Counts = true
			}
		}
	}
	return u
}
