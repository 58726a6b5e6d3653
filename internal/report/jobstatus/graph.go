package jobstatus

import (
	"slices"
	"time"
)

// Graph is the pipeline as its file describes it.
type Graph struct {
	// Nodes are in topological order.
	Nodes []GraphNode `json:"nodes"`
	Edges []GraphEdge `json:"edges"`
	// Views groups the operators of a SQL job by their statements.
	Views []GraphView `json:"views,omitempty"`
}

// SinkID returns the ID of a sink's node. The prefix keeps it unique, because a sink may have the
// same name as an operator.
func SinkID(name string) string { return "sink/" + name }

// NodeKind classifies a GraphNode.
type NodeKind string

// The kinds of node. A DeadLetterNode is a topic for dead letters or late records.
const (
	SourceNode     NodeKind = "source"
	OperatorNode   NodeKind = "operator"
	SinkNode       NodeKind = "sink"
	DeadLetterNode NodeKind = "dead_letters"
)

// GraphNode is a source, an operator, a sink or a dead-letter topic.
type GraphNode struct {
	// ID is unique in the graph. For a source or an operator it is the Name.
	ID   string   `json:"id"`
	Name string   `json:"name"`
	Kind NodeKind `json:"kind"`
	// Label tells people what the node is, such as "window" or "PostgreSQL sink". Its words may change.
	Label string `json:"label,omitempty"`
	// Verb and Keyed describe an operator. Keyed is true if it has keyed state.
	Verb  string `json:"verb,omitempty"`
	Keyed bool   `json:"keyed,omitempty"`
	// Topic is the topic, or the pattern of a source. Table is true for a source that is a table.
	Topic string `json:"topic,omitempty"`
	Table bool   `json:"table,omitempty"`
}

// EdgeKind classifies a GraphEdge.
type EdgeKind string

// The kinds of edge. An ErrorEdge or a LateEdge starts at the node that sets on_error or on_late.
// The operators downstream of that node inherit the policy.
const (
	RecordEdge EdgeKind = "records"
	ErrorEdge  EdgeKind = "errors"
	LateEdge   EdgeKind = "late"
)

// GraphEdge connects two nodes, which it names by their IDs.
type GraphEdge struct {
	From string   `json:"from"`
	To   string   `json:"to"`
	Kind EdgeKind `json:"kind"`
	// Branch is the branch of From that the edge carries. It is empty for the main output.
	Branch string `json:"branch,omitempty"`
}

// Load tells how hard a node works. Rates and shares cover about the last five seconds. A share is
// a part of that time, from 0 to 1, in the subtask where it is greatest.
type Load struct {
	// Node is the ID of the node.
	Node string `json:"node"`
	// Subtasks is the number of subtasks that were measured.
	Subtasks int `json:"subtasks"`
	// RecordsIn and RecordsOut count since the start of the attempt. A source's output is what it
	// has read and not rejected. For a topic that is written, both count the acknowledged records.
	RecordsIn    int64   `json:"records_in"`
	RecordsOut   int64   `json:"records_out"`
	InPerSecond  float64 `json:"in_per_second"`
	OutPerSecond float64 `json:"out_per_second"`
	// Rejected and Late count the records that the node's steps sent to on_error and on_late.
	Rejected int64 `json:"rejected,omitempty"`
	Late     int64 `json:"late,omitempty"`
	// Busy is the share in which the node computed.
	Busy float64 `json:"busy"`
	// Backpressured is the share in which a node downstream held it back.
	Backpressured float64 `json:"backpressured"`
	// ServiceWait, KafkaWait and StateWait are the shares in which it took no records because of its
	// service, unacknowledged writes, or changes of state that were not stored yet.
	ServiceWait float64 `json:"service_wait,omitempty"`
	KafkaWait   float64 `json:"kafka_wait,omitempty"`
	StateWait   float64 `json:"state_wait,omitempty"`
}

// AddLoad adds the load of a node in one subtask or instance.
func (s *Status) AddLoad(part Load) {
	i := slices.IndexFunc(s.Loads, func(l Load) bool { return l.Node == part.Node })
	if i < 0 {
		s.Loads = append(s.Loads, part)
		return
	}
	l := &s.Loads[i]
	l.Subtasks += part.Subtasks
	l.RecordsIn, l.RecordsOut = l.RecordsIn+part.RecordsIn, l.RecordsOut+part.RecordsOut
	l.InPerSecond, l.OutPerSecond = l.InPerSecond+part.InPerSecond, l.OutPerSecond+part.OutPerSecond
	l.Rejected, l.Late = l.Rejected+part.Rejected, l.Late+part.Late
	l.Busy, l.Backpressured = max(l.Busy, part.Busy), max(l.Backpressured, part.Backpressured)
	l.ServiceWait, l.KafkaWait = max(l.ServiceWait, part.ServiceWait), max(l.KafkaWait, part.KafkaWait)
	l.StateWait = max(l.StateWait, part.StateWait)
}

// wait is the share in which the node waited for something outside the job.
func (l Load) wait() float64 { return max(l.ServiceWait, l.KafkaWait, l.StateWait) }

// spreadBackpressure raises Backpressured for the nodes between backpressured sources and a node
// that waits for something outside the job. A subtask can stop its sources before the channels on
// the way are full, and the nodes in between would then look idle. The function clones s.Loads
// first, because other copies of the Status may share it.
func spreadBackpressure(s *Status) {
	stopped := sourceBackpressure(s)
	if stopped == 0 {
		return
	}
	s.Loads = slices.Clone(s.Loads)
	for i := range slices.Backward(s.Loads) { // from the sinks towards the sources
		l := &s.Loads[i]
		for _, e := range s.Graph.Edges {
			if e.From == l.Node && e.Kind == RecordEdge {
				next := loadOf(s, e.To)
				l.Backpressured = max(l.Backpressured, min(stopped, max(next.wait(), next.Backpressured)))
			}
		}
	}
}

// PastCheckpoint is a committed checkpoint with the durations of its phases.
type PastCheckpoint struct {
	ID      int64 `json:"id"`
	Attempt int64 `json:"attempt"`
	// Time is the time of the commit.
	Time            time.Time `json:"time"`
	BarrierSeconds  float64   `json:"barrier_seconds"`
	ManifestSeconds float64   `json:"manifest_seconds"`
	CommitSeconds   float64   `json:"commit_seconds"`
	// TotalSeconds also includes the wait for earlier checkpoints.
	TotalSeconds float64 `json:"total_seconds"`
}
