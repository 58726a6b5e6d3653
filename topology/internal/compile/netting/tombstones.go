package netting

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// An update can reach a topic as a tombstone and then a row with the same key. A consumer sees the
// row vanish, and a database may run a cascading delete. An output can therefore hold a tombstone
// until the checkpoint, and drop it if the row returns. This file chooses for each topic:
//
//	HoldNone    no tombstone waits
//	HoldFailed  only those wait whose row has failed in an expression
//	HoldAll     all wait
//
// A row fails if an expression has an error for it. The table then deletes its previous version.

// HoldOf returns which tombstones of a topic wait. The result does not apply if all sinks of the
// topic write net changes, because all its records wait then.
//
// With at_least_once (Graph.EveryUpdate), at most those of failing rows wait. A crash loses the
// held tombstones, and the replay may not have the transient rows that they were to delete.
func (s Sinks) HoldOf(g *dag.Graph, topic string) deletion.Hold {
	writers := WritersOf(g, topic)
	anyWriter := func(test func(*dag.SinkNode) bool) bool { return slices.ContainsFunc(writers, test) }
	hasGaps := anyWriter(func(k *dag.SinkNode) bool { return s.WithGaps[k.Name] })

	switch {
	// A sink that appends has no row that could return.
	case len(writers) == 0, anyWriter(func(k *dag.SinkNode) bool { return !g.WritesRows(k) }):
		return deletion.HoldNone
	// All writers of the topic promise the same records for the same input (repeatsEachRecord). A held
	// tombstone would break that, because it is dropped or not depending on when a checkpoint comes.
	// For a sink in WithGaps, hiding the gaps takes precedence.
	case !hasGaps && !anyWriter(func(k *dag.SinkNode) bool { return !repeatsEachRecord(g, k) }):
		return deletion.HoldNone
	// The job runs with at_least_once, or a sink asks for every update.
	case g.EveryUpdate, anyWriter(func(k *dag.SinkNode) bool { return k.Encoding.EveryUpdate }):
		return deletion.HoldFailed
	// A row can vanish for a moment without any error, and no net changes hide that.
	case hasGaps, FeedsDatabase(g, topic) && anyWriter(s.hasObstacle):
		return deletion.HoldAll
	}
	return deletion.HoldFailed
}

// repeatsEachRecord reports whether k does not write to a database, and gets all changes in the
// order of event time. The same input must then give the same records, and a held tombstone would
// make them depend on the checkpoints. The order is not that of event time if an input of k has
// none, if a source upstream has time.order: on_demand, or if an operator upstream has order:
// arrival.
func repeatsEachRecord(g *dag.Graph, k *dag.SinkNode) bool {
	upstream := g.Feeding(k.From)
	isUntimed := func(in dag.SinkInput) bool { return !in.Shape.Timed }
	sortsOnDemand := func(s dag.SourceNode) bool { return upstream[s.Name] && s.OrderOnDemand }
	takesArrivals := func(o dag.OperatorNode) bool { return upstream[o.Name] && o.Compiled.Arrival }
	return !dag.WritesDatabase(k) && !slices.ContainsFunc(k.Inputs, isUntimed) &&
		!slices.ContainsFunc(g.Sources, sortsOnDemand) && !slices.ContainsFunc(g.Operators, takesArrivals)
}

// hasObstacle reports whether k can get transient rows or gaps, and something keeps it from
// hiding them with net changes; see Obstacle.
func (s Sinks) hasObstacle(k *dag.SinkNode) bool { return s.Obstacles[k.Name] != "" }

// FeedsDatabase reports whether a sink copies a topic to a database.
func FeedsDatabase(g *dag.Graph, topic string) bool {
	return slices.ContainsFunc(WritersOf(g, topic), dag.WritesDatabase)
}

// TombstonesOf describes the tombstones in a topic for which FeedsDatabase is true. It tells
// whether they can stem from transient rows or from failing rows, and whether all are held.
func (s Sinks) TombstonesOf(g *dag.Graph, topic string) destination.Tombstones {
	fallible := downstream(g, canFailOnRows)
	getsFailingRows := func(k *dag.SinkNode) bool {
		return !s.WritesNet(k) && slices.ContainsFunc(k.From, func(input string) bool { return fallible[input] })
	}

	writers := WritersOf(g, topic)
	return destination.Tombstones{
		Transient: slices.ContainsFunc(writers, s.hasObstacle),
		OfErrors:  slices.ContainsFunc(writers, getsFailingRows),
		AllHeld:   s.HoldOf(g, topic) == deletion.HoldAll,
	}
}

// canFailOnRows reports whether o makes a table with an expression that can fail. Its input must be
// a table, unless o is a join (Sides).
func canFailOnRows(o *dag.OperatorNode) bool {
	canFail := func(e dag.VerbExpression) bool { return e.Program.CanFail() }
	return (o.In.Table || o.Sides != nil) && o.Out.Table && slices.ContainsFunc(o.Expressions, canFail)
}

// WritersOf returns the sinks that may write a topic.
func WritersOf(g *dag.Graph, topic string) (writers []*dag.SinkNode) {
	for i := range g.Sinks {
		if k := &g.Sinks[i]; k.Writes(topic) {
			writers = append(writers, k)
		}
	}
	return writers
}
