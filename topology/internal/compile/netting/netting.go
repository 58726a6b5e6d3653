// Package netting decides which sinks write net changes without being asked to, and which groups
// may then merge their updates.
//
// The decisions add only steps that hold records until a barrier. They do not change the
// blueprint, so a running job takes them at any restart.
package netting

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// Obstacle is the reason why a sink writes every update, although some can be transient. A transient
// row is one that the result has for no prefix of the input partitions.
type Obstacle string

// The obstacles. weir plan prints these names.
const (
	EveryUpdate Obstacle = "every_update"
	AtLeastOnce Obstacle = "at_least_once"
	Appends     Obstacle = "appends"
	SharedTopic Obstacle = "shared_topic"
	TopicFrom   Obstacle = "topic_from"
	Postgres    Obstacle = "postgres"
	ReadBack    Obstacle = "read_back"
)

// Sinks has the decisions for the sinks without emit: on_checkpoint that can get transient rows.
type Sinks struct {
	// ByDefault has the names of those that write net changes. Obstacles has the others.
	ByDefault map[string]bool
	Obstacles map[string]Obstacle
}

// Nets reports whether k writes net changes.
func (s Sinks) Nets(k *dag.SinkNode) bool { return k.Encoding.NetChanges || s.ByDefault[k.Name] }

// Decide examines the sinks of a complete graph.
func Decide(g *dag.Graph) Sinks {
	s := Sinks{ByDefault: map[string]bool{}, Obstacles: map[string]Obstacle{}}
	flows := flowsOf(g)
	hasTransientRows := func(stream string) bool { return flows[stream].rows && flows[stream].transient }

	for i := range g.Sinks {
		k := &g.Sinks[i]
		if k.Encoding.NetChanges || !slices.ContainsFunc(k.From, hasTransientRows) {
			continue
		}
		if obstacle := obstacleOf(g, k); obstacle != "" {
			s.Obstacles[k.Name] = obstacle
		} else {
			s.ByDefault[k.Name] = true
		}
	}
	return s
}

// obstacleOf returns "" if net changes can do no harm to k.
func obstacleOf(g *dag.Graph, k *dag.SinkNode) Obstacle {
	switch {
	case k.Encoding.EveryUpdate:
		return EveryUpdate
	case !g.WritesRows(k):
		return Appends
	case g.EveryUpdate:
		return AtLeastOnce
	case g.HasOtherWriters(k):
		return SharedTopic
	case k.Route != nil:
		return TopicFrom
	case k.Postgres != nil:
		return Postgres
	case slices.ContainsFunc(g.Sources, func(s dag.SourceNode) bool { return s.Reads(k.Topic) }):
		return ReadBack
	}
	return ""
}
