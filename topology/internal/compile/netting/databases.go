package netting

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// Only the writer of a database table sees the table's constraints, which may need each step of a
// swap. So the topic of such a table gets every update, and the writer nets them where it can. This
// file tells it what the query allows.

// DeliversWhole reports whether a topic feeds a database table whose transactions end at settled
// checkpoints. The table must get upserts, and no writer of the topic may ask for every update.
func DeliversWhole(g *dag.Graph, topic string) bool {
	writers := WritersOf(g, topic)
	upserts := func(k *dag.SinkNode) bool { return dag.WritesDatabase(k) && dag.TargetOf(k).Keyed }
	asksForAll := func(k *dag.SinkNode) bool { return k.Encoding.EveryUpdate }
	// A checkpoint does not record where it ends in a topic to which a sink appends.
	appends := func(k *dag.SinkNode) bool { return k.Topic != topic || !g.IsReadAsRows(k) }
	return !g.EveryUpdate && slices.ContainsFunc(writers, upserts) &&
		!slices.ContainsFunc(writers, asksForAll) && !slices.ContainsFunc(writers, appends)
}

// NetsAtTable reports whether k would write net changes if its topic fed no database.
func NetsAtTable(g *dag.Graph, k *dag.SinkNode) bool {
	flows := flowsOf(g)
	hasTransientRows := func(stream string) bool { return flows[stream].rows && flows[stream].transient }
	return obstacleOf(g, k) == Database && slices.ContainsFunc(k.From, hasTransientRows)
}
