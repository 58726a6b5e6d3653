// Package netting decides which sinks write net changes by default, which sinks hold their
// tombstones back until a checkpoint, and which steps may merge their updates.
//
// The decisions add only steps that hold records until the next checkpoint barrier. Those steps do
// not appear in the description of the pipeline that checkpoints store (the blueprint), so a
// running job can gain or lose them at any restart.
//
// The package uses these terms; ../doc.go has more:
//   - A transient row is one that is the right result for no prefix of the input, because it shows
//     half of an update, for example. A gap is a moment in which a key wrongly has no row.
//   - To merge updates is to hold them until the barrier, and pass on only the last one of each
//     key.
//   - A reader of a stream is an operator or a sink that takes its records. "Behind" means
//     downstream.
//   - An operator can sort by time in three steps: in its stage Order, in its verb, and in its
//     stage Rows, which stores its results as a table. dag.Stream.Ordering tells which of them do.
//   - A sorted copy (Pace.Copied) is a second run of some steps for the readers that need the order
//     of time, while other readers get the results at once.
//   - A shortcut is an optimization that changes what an operator stores. One kind lets an operator
//     share the results of an equal one (Shortcuts.RunsAs).
//
// A sink with net changes writes only the last row of each key in a checkpoint. That hides the rows
// which show half of an update. Below, an order moves a shop from one count to the next. In
// between, sizes would count that shop twice or not at all. So the plan gets the step sink.out.net.
// No output then needs each row of total, so total merges those too. The step total.batch marks
// that.
//
// Example:
//
//	sources: {orders: {topic: orders, format: json}}
//	operators:
//	  total: {from: orders, key: shop, aggregate: {n: count()}, table: true}
//	  sizes: {from: total, key: n, aggregate: {shops: count()}}
//	sinks: {out: {from: sizes, topic: out}}
//
// Graph:
//
//	total = aggregate(orders): a table by shop with the fields n int
//	sizes = aggregate(total): a table by n with the fields shops int
//
// Plan:
//
//	chain sources
//	  total.key -> chain total
//	chain total
//	  total -> total.batch
//	  total.batch -> total.rows
//	  total.rows -> sizes.key
//	  sizes.key -> chain sizes
//	chain sizes
//	  sizes -> sizes.rows
//	  sizes.rows -> sink.out.changes
//	  sink.out.changes -> sink.out.net
//	  sink.out.net -> out.encode
//	  out.encode -> topic out
package netting

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// Obstacle is the reason why a sink writes every update, although some can be transient. A transient
// row is one that the result has for no prefix of the input partitions.
type Obstacle string

// The obstacles. weir plan prints these names.
//   - EveryUpdate is a sink whose options ask for every update.
//   - AtLeastOnce is a job with that guarantee, in which no result may wait for a checkpoint.
//   - Appends is a sink whose records do not replace each other.
//   - SharedTopic is a topic that is also written by a sink with another obstacle.
//   - Database is a sink that feeds a database, where a constraint may need the order of the
//     updates. The writer of the table nets them if it has none; see databases.go.
//   - ReadBack is a topic that a source of the same job reads.
const (
	EveryUpdate Obstacle = "every_update"
	AtLeastOnce Obstacle = "at_least_once"
	Appends     Obstacle = "appends"
	SharedTopic Obstacle = "shared_topic"
	Database    Obstacle = "database"
	ReadBack    Obstacle = "read_back"
)

// Sinks has the decisions for the sinks without emit: on_checkpoint that can get transient rows.
type Sinks struct {
	// ByDefault has the names of those that get a step which nets their changes.
	ByDefault map[string]bool
	// AtOutput has those that share a topic, or choose one for each row. Such a step would change the
	// order between the writers of a topic, or drop the tombstone for the former topic of a row. So
	// the output of each topic gets every update, and nets the records of all its writers.
	AtOutput map[string]bool
	// Merged has those whose input avoids transient rows only by sorting. The two halves of an update
	// have the same due time, so a table that sorts can merge them into one change. That fails for a
	// record whose time a quiet period has released, and the row in between must then be hidden.
	Merged map[string]bool
	// WithGaps has those whose rows are all correct, but can vanish for a moment. They need only hold
	// their tombstones.
	WithGaps map[string]bool
	// Obstacles has those that can do neither and must write every update, each with the reason.
	Obstacles map[string]Obstacle
}

// Nets reports whether a step of k nets its changes.
func (s Sinks) Nets(k *dag.SinkNode) bool { return k.Encoding.NetChanges || s.ByDefault[k.Name] }

// WritesNet reports whether k writes net changes, by a step or through its output.
func (s Sinks) WritesNet(k *dag.SinkNode) bool { return s.Nets(k) || s.AtOutput[k.Name] }

// Topics returns the TopicLabel of each sink that writes net changes.
func Topics(g *dag.Graph) (topics []string) {
	s := Decide(g)
	for i := range g.Sinks {
		if k := &g.Sinks[i]; s.WritesNet(k) {
			topics = dag.AppendNew(topics, k.TopicLabel())
		}
	}
	return topics
}

// Decide finds the sinks that can get transient rows or gaps, and chooses how each hides them. g
// must be complete.
func Decide(g *dag.Graph) Sinks {
	s := Sinks{
		ByDefault: map[string]bool{}, AtOutput: map[string]bool{}, Merged: map[string]bool{},
		WithGaps: map[string]bool{}, Obstacles: map[string]Obstacle{},
	}
	flows := flowsOf(g)
	// A flow (flow.go) has rows set if each record replaces the previous one of its key. Only then can
	// the last record of a key stand for the earlier ones.
	hasTransientRows := func(stream string) bool { return flows[stream].rows && flows[stream].transient }
	hasGaps := func(stream string) bool { return flows[stream].gaps }
	isMerged := func(stream string) bool { return flows[stream].rows && flows[stream].merged }

	for i := range g.Sinks {
		k := &g.Sinks[i]
		if slices.ContainsFunc(k.From, isMerged) {
			obstacle := obstacleFor(g, k)
			s.Merged[k.Name] = obstacle == "" || obstacle == Database
		}
		isTransient := slices.ContainsFunc(k.From, hasTransientRows)
		// There is nothing to decide if the user has asked for net changes, or if the sink gets
		// neither transient rows nor gaps.
		if k.Encoding.NetChanges || !isTransient && !slices.ContainsFunc(k.From, hasGaps) {
			continue
		}

		switch obstacle := obstacleFor(g, k); {
		case obstacle != "":
			s.Obstacles[k.Name] = obstacle
		case isTransient && (k.Route != nil || g.HasOtherWriters(k)):
			s.AtOutput[k.Name] = true
		case isTransient:
			s.ByDefault[k.Name] = true
		default:
			s.WithGaps[k.Name] = true
		}
	}
	return s
}

// obstacleFor returns the obstacle of k, or SharedTopic if another writer of its topics has one.
func obstacleFor(g *dag.Graph, k *dag.SinkNode) Obstacle {
	if own := obstacleOf(g, k); own != "" {
		return own
	}
	for i := range g.Sinks {
		if other := &g.Sinks[i]; other.Name != k.Name && k.SharesTopic(other) && obstacleOf(g, other) != "" {
			return SharedTopic
		}
	}
	return ""
}

// obstacleOf returns the reason why k must write every update, or "" if net changes can do no harm.
// A sink that appends, for example, would lose records if only the last one of each key were kept.
func obstacleOf(g *dag.Graph, k *dag.SinkNode) Obstacle {
	switch {
	case k.Encoding.EveryUpdate:
		return EveryUpdate
	case !g.WritesRows(k):
		return Appends
	case g.EveryUpdate:
		return AtLeastOnce
	case dag.WritesDatabase(k):
		return Database
	case isReadBack(g, k):
		return ReadBack
	}
	return ""
}

func isReadBack(g *dag.Graph, k *dag.SinkNode) bool {
	reads := func(s dag.SourceNode) bool { return slices.ContainsFunc(k.NamedTopics(), s.Reads) }
	return slices.ContainsFunc(g.Sources, reads)
}

// IsBehindTTL reports whether the records for k pass an operator whose results depend on a TTL.
// While the job reads a backlog, such an operator sorts the records by time, so that keys expire as
// they would have if the job had kept up.
func IsBehindTTL(g *dag.Graph, k *dag.SinkNode) bool {
	behind := downstream(g, func(o *dag.OperatorNode) bool { return g.TTLOf(o) > 0 })
	return slices.ContainsFunc(k.From, func(input string) bool { return behind[input] })
}

// downstream returns the operators that pass a test, and all those behind them.
func downstream(g *dag.Graph, test func(*dag.OperatorNode) bool) map[string]bool {
	found := map[string]bool{}
	for i := range g.Operators {
		o := &g.Operators[i]
		found[o.Name] = test(o) || slices.ContainsFunc(o.Inputs(), func(input string) bool { return found[input] })
	}
	return found
}
