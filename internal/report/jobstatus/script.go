package jobstatus

import "slices"

// Script is the SQL of a job, without its comments and without the strings that may be secrets. It
// is never part of the Status, which is open to every client.
type Script struct {
	// SQL begins at Line of File.
	File       string      `json:"file"`
	Line       int         `json:"line"`
	SQL        string      `json:"sql"`
	Statements []Statement `json:"statements"`
}

// Statement is a statement of a Script.
type Statement struct {
	// Kind is table, view or insert, and Name is the table or the view. Other statements have neither.
	Kind string `json:"kind,omitempty"`
	Name string `json:"name,omitempty"`
	Line int    `json:"line"`
	SQL  string `json:"sql"`
	// Nodes has the IDs of the nodes that the statement defines.
	Nodes []string `json:"nodes,omitempty"`
}

// GraphView is a group of operators that one SQL statement defines.
type GraphView struct {
	// Kind and Name are those of the Statement.
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Nodes has the IDs of the operators, in topological order.
	Nodes []string `json:"nodes"`
}

// WithViews returns a copy of g whose Views group the operators by the statement of the script that
// defines them. Either argument may be nil.
//
// A GraphView can be drawn as a single node, and that must not create a cycle. If records leave the
// operators of a statement, pass through other operators and come back, the statement is therefore
// split into several GraphViews.
func WithViews(g *Graph, script *Script) *Graph {
	if g == nil || script == nil {
		return g
	}

	statements := map[string]*Statement{}
	for i, s := range script.Statements {
		for _, id := range s.Nodes {
			statements[id] = &script.Statements[i]
		}
	}

	grouped := *g
	grouped.Views = nil
	all := newBoxes(g)
	latestView := map[*Statement]int{}
	for _, n := range g.Nodes {
		s := statements[n.ID]
		i, hasView := latestView[s]
		switch {
		// Only the operators of a table, a view or an INSERT are grouped. Any other node is a box
		// of its own.
		case n.Kind != OperatorNode || s == nil || s.Kind == "":
			all.put(n.ID, n.ID)
		case hasView && all.canJoin(n.ID, grouped.Views[i].Nodes[0]):
			all.put(n.ID, grouped.Views[i].Nodes[0])
			grouped.Views[i].Nodes = append(grouped.Views[i].Nodes, n.ID)
		default:
			all.put(n.ID, n.ID)
			latestView[s] = len(grouped.Views)
			grouped.Views = append(grouped.Views, GraphView{Kind: s.Kind, Name: s.Name, Nodes: []string{n.ID}})
		}
	}
	return &grouped
}

// boxes keeps WithViews from forming a cycle. A box is what is drawn as one node: a GraphView, or a
// single node outside all views. Nodes are put into boxes in topological order, and a box has the
// ID of its first node.
type boxes struct {
	// inputs and boxOf are by node, and readers has the other boxes that read each box.
	inputs  map[string][]string
	boxOf   map[string]string
	readers map[string][]string
}

func newBoxes(g *Graph) boxes {
	b := boxes{inputs: map[string][]string{}, boxOf: map[string]string{}, readers: map[string][]string{}}
	for _, e := range g.Edges {
		b.inputs[e.To] = append(b.inputs[e.To], e.From)
	}
	return b
}

func (b boxes) put(node, box string) {
	b.boxOf[node] = box
	for _, input := range b.inputs[node] {
		if from := b.boxOf[input]; from != box {
			b.readers[from] = append(b.readers[from], box)
		}
	}
}

// canJoin reports whether no input of node is downstream of box. Otherwise records would leave the
// box and come back to it, which is a cycle.
func (b boxes) canJoin(node, box string) bool {
	downstream := map[string]bool{}
	for next := []string{box}; len(next) > 0; next = next[1:] {
		for _, reader := range b.readers[next[0]] {
			if !downstream[reader] {
				downstream[reader] = true
				next = append(next, reader)
			}
		}
	}
	return !slices.ContainsFunc(b.inputs[node], func(input string) bool { return downstream[b.boxOf[input]] })
}
