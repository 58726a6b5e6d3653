package topology

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/stage"
	"github.com/weirstream/weir/topology/verb"
)

// stageNode is a keyed step that belongs to a source or an operator; see package stage.
type stageNode struct {
	// suffix follows the name of the owner in the name of the stage.
	suffix, does string
	role         Role
	state        *stage.State
	// in is the shape of the records that the stage receives.
	in    format.Shape
	build func(*verb.Context) (Operator, error)
}

// ownerOf returns the source or operator that a stage belongs to, and any other name unchanged.
func ownerOf(name string) string { return stepname.Owner(name) }

// passesOnArrival describes an order stage that buffers nothing. Checkpoints store the text.
const passesOnArrival = "pass records on as they arrive"

// orderStage returns the stage before a verb. With arrival it stays in the plan, because its state may
// have records that were buffered before the pipeline was changed.
func orderStage(in format.Shape, arrival bool) *stageNode {
	s := &stageNode{
		suffix: stepname.Order, role: RoleOrder, does: "buffer records until the watermark has passed, and sort them",
		state: stage.NewState(stage.Order, &in), in: in, build: stage.NewOrder,
	}
	if arrival {
		s.does, s.build = passesOnArrival, stage.NewArrivalOrder
	}
	return s
}

func sequenceStage(in format.Shape) *stageNode {
	return &stageNode{
		suffix: stepname.Sequence, role: RoleSequence, does: "keep the rows of each key in order for the operators downstream",
		state: stage.NewState(stage.Sequence, &in), in: in, build: stage.NewSequence,
	}
}

// sequenceOf returns the stage that keeps the results of o in order, or nil if o needs none.
func (g *Graph) sequenceOf(o *OperatorNode) *stageNode {
	if o.sequence == nil || !g.needsStamps(o) {
		return nil
	}
	return o.sequence
}

func rowsStage(in format.Shape, build func(*verb.Context) (Operator, error)) *stageNode {
	in.Table = false
	return &stageNode{
		suffix: stepname.Rows, role: RoleRows, does: "keep the last row of each key",
		state: stage.NewState(stage.Rows, &in), in: in, build: build,
	}
}

// operator builds the stage for one subtask.
func (s *stageNode) operator(ctx OperatorContext) (Operator, error) {
	f := frame(expression.NewScope(s.in), ctx)
	c := ctx.verbContext(s.state.Kind, s.state.Tables(), f)
	c.Timed = s.in.Timed
	return s.build(c)
}

// blueprint describes the state of the stage as that of an operator.
func (s *stageNode) blueprint(owner, previously string, from []string) OperatorBlueprint {
	spec, _ := json.Marshal(s.state) // nothing in it can fail to be written
	b := OperatorBlueprint{
		Name: owner + s.suffix, From: from, Does: s.does, Key: s.in.KeyedBy(), KeyMeans: meaning(&s.in, recordKey),
		KeyForm: CanonicalKeyForm, StateKind: s.state.Kind, StateSpec: spec,
	}
	if previously != "" {
		b.Previously = previously + s.suffix
	}
	return b
}

// inputs returns the names of the streams that o reads.
func (o *OperatorNode) inputs() []string {
	if o.sides == nil {
		return o.From
	}
	return slices.Concat(o.From, o.sides[verb.Right].from)
}

// Inputs returns the streams that the operator reads: From, and then the right side of a join.
func (o *OperatorNode) Inputs() []string { return slices.Clone(o.inputs()) }

// usesWatermarks reports whether the operator of the verb is given watermarks.
func (o *OperatorNode) usesWatermarks() bool {
	return o.compiled.Async || o.Keyed && o.compiled.Time != verb.InOrder
}

// passesTable reports whether the verb of o turns the changes of a table into changes of a table.
func (o *OperatorNode) passesTable() bool { return o.In.Table && o.compiled.Tables == verb.RowByRow }

// addStages gives a compiled operator its stages, and tells what its results are.
func (v *verbCompilation) addStages(o OperatorSpec) {
	node, compiled := v.node, &v.node.compiled
	node.Out.Timed = node.In.Timed && !compiled.EmitsAtBarriers
	node.Out.Table = node.passesTable()
	if node.Keyed && node.In.Timed && (compiled.Time == verb.InOrder || compiled.Time == verb.InOrderWithExpiry) {
		in := node.In
		in.By = node.Out.By
		node.order = orderStage(in, compiled.Arrival)
		v.reading = append(v.reading, wholeValue)
	}
	if compiled.Arrival && compiled.Supersedes {
		node.sequence = sequenceStage(node.Out)
	}
	if compiled.MakesTable || o.Table == "true" && !node.Out.Table {
		node.rows, node.Out.Table = rowsStage(node.Out, stage.NewRows), true
		v.read([]string{node.Name}, []string{wholeValue})
	}
	if o.Table == "false" && node.Out.Table {
		node.unpacks, node.Out.Table = true, false
	}
}

// ordersResults reports whether a keyed step downstream needs the stamps of a stream.
func (g *Graph) ordersResults(stream string) bool {
	for i := range g.Operators {
		o := &g.Operators[i]
		for _, name := range o.inputs() {
			if name == stream && o.In.Timed && (o.Keyed || g.needsStamps(o)) {
				return true
			}
		}
	}
	return false
}

// needsStamps reports whether the results of the verb of o need stamps.
func (g *Graph) needsStamps(o *OperatorNode) bool {
	return o.Out.Timed && (o.rows != nil || g.ordersResults(o.Name))
}

// expires reports whether a stream reaches an operator that removes state by an estimated watermark.
func (g *Graph) expires(stream string) bool {
	for i := range g.Operators {
		o := &g.Operators[i]
		wants := o.compiled.Time == verb.InOrderWithExpiry || o.compiled.Time == verb.OnArrivalWithExpiry
		for _, name := range o.inputs() {
			if name == stream && (wants || g.expires(o.Name)) {
				return true
			}
		}
	}
	return false
}
