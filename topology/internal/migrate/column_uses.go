package migrate

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/blueprint"
	"github.com/weirstream/weir/topology/internal/dag"
	"github.com/weirstream/weir/topology/internal/stage"
	"github.com/weirstream/weir/topology/verb"
)

// columnUse lists the columns of one input that an operator looks at. A column that the operator
// only passes on is not listed.
type columnUse struct {
	names []string
	// all is true if the operator looks at the whole row.
	all bool
}

func (u *columnUse) has(name string) bool { return u.all || slices.Contains(u.names, name) }

// add adds a result of expression.Program.Paths.
func (u *columnUse) add(path []string) {
	if len(path) == 0 || path[0] == dag.WholeValue {
		u.all = true
		return
	}
	u.names = dag.AppendNew(u.names, path[0])
}

// useOf returns the use of one side of o. It omits the expressions whose names skip reports true for.
// skip may be nil.
func useOf(o *dag.OperatorNode, side int, skip func(name string) bool) columnUse {
	u := columnUse{all: !o.Branch && !o.Compiled.OnlyExpressions && !o.Compiled.Traits.OpaqueValues}
	if key := [...]*dag.KeyChange{o.Key, o.RightKey()}[side]; key != nil {
		for _, path := range key.Program.Paths() {
			u.add(path)
		}
	}
	for _, e := range o.Expressions {
		if skip == nil || !skip(e.Arg.Name) {
			u.addExpression(o, side, e.Program)
		}
	}
	for _, e := range editsOf(o) {
		if len(e.Path) > 1 {
			u.add(e.Path)
		}
	}
	return u
}

func (u *columnUse) addExpression(o *dag.OperatorNode, side int, p *expression.Program) {
	for _, path := range p.Paths() {
		if o.Sides == nil || len(path) == 0 {
			u.add(path)
		} else if path[0] == dag.SideNames[side] {
			u.add(path[1:])
		}
	}
}

func editsOf(o *dag.OperatorNode) []verb.Edit {
	if o.Compiled.Output == nil {
		return nil
	}
	return o.Compiled.Output.Edits
}

// passesColumn reports whether the results of o have a column of its input.
func passesColumn(o *dag.OperatorNode, name string) bool {
	replaces := func(e verb.Edit) bool { return len(e.Path) == 1 && e.Path[0] == name }
	return (o.Branch || o.KeepsFields()) && !slices.ContainsFunc(editsOf(o), replaces)
}

// sidesOf returns the streams that o reads, by side.
func sidesOf(o *dag.OperatorNode) [][]string {
	if o.Sides == nil {
		return [][]string{o.From}
	}
	return [][]string{o.From, o.Sides[verb.Right].From}
}

// columnUses tells which columns can affect the results of a pipeline. Without a graph, all can.
type columnUses struct {
	graph *dag.Graph
	// known holds the results of ofStream, by stream and column.
	known map[[2]string]bool
}

func newColumnUses(g *dag.Graph) *columnUses { return &columnUses{g, map[[2]string]bool{}} }

// ofStored reports whether a column is read from the rows that an operator or a stage has stored.
func (c *columnUses) ofStored(o *blueprint.OperatorBlueprint, side int, name string) bool {
	switch owner := blueprint.OwnerOf(o.Name); {
	case c.graph == nil:
		return true
	case o.StateKind == stage.Rows || o.StateKind == stage.Merge:
		return c.ofStream(owner, name)
	default:
		return c.ofInput(c.graph.Operator(owner), side, name)
	}
}

func (c *columnUses) ofInput(o *dag.OperatorNode, side int, name string) bool {
	use := useOf(o, side, nil)
	return use.has(name) || passesColumn(o, name) && c.ofStream(o.Name, name)
}

func (c *columnUses) ofStream(stream, name string) bool {
	read, ok := c.known[[2]string{stream, name}]
	if ok {
		return read
	}
	read = slices.ContainsFunc(c.graph.Sinks, func(s dag.SinkNode) bool { return slices.Contains(s.From, stream) })
	for i := range c.graph.Operators {
		o := &c.graph.Operators[i]
		for side, streams := range sidesOf(o) {
			read = read || slices.Contains(streams, stream) && c.ofInput(o, side, name)
		}
	}
	c.known[[2]string{stream, name}] = read
	return read
}
