package load

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology"
)

// A sink may have the name of an operator, and a topic may have any name.
const sinkPrefix, deadLetterPrefix = "sink/", "dead-letters/"

// Describe returns the graph of a pipeline. It has no expressions and no addresses, because the
// status is open to every client.
func Describe(g *topology.Graph) *admin.Graph {
	d := description{&admin.Graph{}}
	for i := range g.Sources {
		s := &g.Sources[i]
		d.Nodes = append(d.Nodes, admin.GraphNode{
			ID: s.Name, Name: s.Name, Kind: admin.SourceNode, Topic: cmp.Or(s.Topic, s.TopicPattern), Table: s.Shape.Table,
		})
	}
	for i := range g.Operators {
		if o := &g.Operators[i]; !o.IsBranch() { // a branch is an edge
			d.Nodes = append(d.Nodes, admin.GraphNode{ID: o.Name, Name: o.Name, Kind: admin.OperatorNode, Verb: o.Verb, Keyed: o.Keyed})
			d.connect(o.Inputs(), o.Name)
		}
	}
	for i := range g.Sinks {
		s := &g.Sinks[i]
		d.Nodes = append(d.Nodes, admin.GraphNode{ID: sinkPrefix + s.Name, Name: s.Name, Kind: admin.SinkNode, Topic: s.TopicLabel()})
		d.connect(s.From, sinkPrefix+s.Name)
	}
	for i := range g.Sources {
		d.reject(g.Sources[i].Name, &g.Sources[i].OnError, admin.ErrorEdge)
		d.reject(g.Sources[i].Name, g.Sources[i].OnLate, admin.LateEdge)
	}
	for i := range g.Operators {
		d.reject(g.Operators[i].Name, g.Operators[i].OnError, admin.ErrorEdge)
	}
	return d.Graph
}

// description is a graph that is being built.
type description struct{ *admin.Graph }

func (d description) connect(streams []string, to string) {
	for _, stream := range streams {
		from, branch := stepname.Split(stream)
		d.Edges = append(d.Edges, admin.GraphEdge{From: from, To: to, Kind: admin.RecordEdge, Branch: branch})
	}
}

// reject adds an edge from the node that sets a policy to the policy's topic, if it has one.
func (d description) reject(from string, p *topology.ErrorPolicy, kind admin.EdgeKind) {
	if p == nil || p.Policy != topology.DeadLetter {
		return
	}
	topic := admin.GraphNode{ID: deadLetterPrefix + p.Topic, Name: p.Topic, Kind: admin.DeadLetterNode, Topic: p.Topic}
	if !slices.Contains(d.Nodes, topic) {
		d.Nodes = append(d.Nodes, topic)
	}
	d.Edges = append(d.Edges, admin.GraphEdge{From: from, To: topic.ID, Kind: kind})
}
