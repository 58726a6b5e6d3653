package netting

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/deletion"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// HoldOf returns which tombstones of a topic wait, unless all its sinks write net changes.
//
// With at_least_once, only those of failing rows wait. A crash loses the held tombstones, and the
// replay may not have the transient rows that they were to delete.
func (s Sinks) HoldOf(g *dag.Graph, topic string) deletion.Hold {
	writers := writersOf(g, topic)
	anyWriter := func(test func(*dag.SinkNode) bool) bool { return slices.ContainsFunc(writers, test) }

	switch {
	case len(writers) == 0, anyWriter(func(k *dag.SinkNode) bool { return !g.WritesRows(k) }):
		return deletion.HoldNone
	case g.EveryUpdate, anyWriter(func(k *dag.SinkNode) bool { return k.Encoding.EveryUpdate }):
		return deletion.HoldFailed
	case s.WithGaps[writers[0].Name]:
		return deletion.HoldAll
	case anyWriter(func(k *dag.SinkNode) bool { return k.Postgres != nil }) && s.DeletesTransiently(g, topic):
		return deletion.HoldAndAnnounce
	}
	return deletion.HoldFailed
}

// DeletesTransiently reports whether a topic can get a tombstone for a row that still exists.
func (s Sinks) DeletesTransiently(g *dag.Graph, topic string) bool {
	return slices.ContainsFunc(writersOf(g, topic), func(k *dag.SinkNode) bool { return s.Obstacles[k.Name] != "" })
}

func writersOf(g *dag.Graph, topic string) (writers []*dag.SinkNode) {
	for i := range g.Sinks {
		if k := &g.Sinks[i]; k.Writes(topic) {
			writers = append(writers, k)
		}
	}
	return writers
}
