package dag

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/internal/runtime/star"
	"github.com/weirstream/weir/topology/verb"
)

// A stage is a step with state that many verbs need, so the compiler adds it around the verb:
//
//	Order     before the verb; holds records until the watermark, and sorts them by time
//	Merge     behind a foreign-key join; unites the results for a row's old and new foreign key
//	Sequence  behind a verb that takes its input unsorted; keeps each key's due times ascending
//	Rows      last; stores the last result of each key, and so turns the results into a table
//
// The stage Rows of the operator total is the step total.rows. Package check adds the stages, in
// stages.go and sides.go for an operator. Once all readers are known, addSortingStages may add
// Order for a TTL downstream, and chooseStages adjusts Order and Sequence for order: on_demand.

// StageNode is a keyed step that belongs to a source or an operator; see package stage.
type StageNode struct {
	// Suffix follows the name of the owner in the name of the stage. Does describes the stage for
	// people.
	Suffix, Does string
	// Arrival is true for a stage Order that does not sort.
	Arrival bool
	// Role tells which of the four stages this is, such as RoleOrder.
	Role  Role
	State *stage.State
	// In is the shape of the records that the stage receives.
	In    format.Shape
	Build func(*verb.Context) (verb.Operator, error)
	// Dates makes the stage Rows store the time and offset of each row's last change. It is set if
	// a reader gives the rows a new key, and keeps the row that has changed last for each new key.
	// When that reader is recomputed from the stored rows, only the dates tell which row that is.
	Dates *stage.Dates
	// Squeezes makes the stage Rows store its rows in fewer bytes. That pays for the tables of sources
	// and joins, which have many rows. The results of an aggregate are few, and change often.
	Squeezes bool
}

// OrderStage returns the stage Order. If arrival is true, the stage passes records on without
// sorting. It still belongs in the plan, because its state may have records from before an edit.
func OrderStage(in format.Shape, arrival bool) *StageNode {
	s := &StageNode{
		Suffix: stepname.Order, Role: RoleOrder, Does: "buffer records until the watermark has passed, and sort them",
		State: stage.NewState(stage.Order, &in), In: in, Build: stage.NewOrder, Arrival: arrival,
	}
	if arrival {
		s.Does, s.Build = "pass records on as they arrive", stage.NewArrivalOrder
	}
	return s
}

// SequenceStage returns the stage that keeps the results of each key in order.
func SequenceStage(in format.Shape) *StageNode {
	return &StageNode{
		Suffix: stepname.Sequence, Role: RoleSequence,
		Does:  "keep the rows of each key in order for the operators downstream",
		State: stage.NewState(stage.Sequence, &in), In: in, Build: stage.NewSequence,
	}
}

// NeededSequence returns the stage Sequence of o, or nil. The stage is needless unless a later step
// may sort the results by their stamps.
func (o *OperatorNode) NeededSequence() *StageNode {
	if !o.NeedsStamps() {
		return nil
	}
	return o.Sequence
}

// RowsStage returns the stage that stores the rows of a table.
func RowsStage(in format.Shape, build func(*verb.Context) (verb.Operator, error)) *StageNode {
	// The stage receives plain rows and tombstones. Only its results are changes.
	in.Table = false
	return &StageNode{
		Suffix: stepname.Rows, Role: RoleRows, Does: "keep the last row of each key",
		State: stage.NewState(stage.Rows, &in), In: in, Build: build,
	}
}

// Operator builds the stage for one subtask. A stage is built as a verb is, from a verb.Context;
// see verb_context.go.
func (s *StageNode) Operator(ctx OperatorContext) (verb.Operator, error) {
	f := NewFrame(expression.NewScope(s.In), ctx)
	c := ctx.verbContext(s.State.Kind, s.State.Tables(), f)
	c.Timed = s.In.Timed

	o, err := s.Build(c)
	// The following calls do nothing unless o is the operator of a stage Rows, so they
	// may run before err is checked. Dates may be nil.
	s.Dates.Attach(o)
	if s.Squeezes {
		stage.Squeeze(o, &s.In)
	}
	if ctx.setup.Listed {
		stage.EmitEachChange(o)
	}
	// With Borrowed, the verb before this stage is a top, whose state has the same rows. The stage
	// then uses those and stores no second copy; see ranked.go.
	if s.State.Borrowed {
		stage.Borrow(o)
	}
	// A star is a group of foreign-key joins of one table that run as a unit, and share this stage
	// Rows. The stage then also assembles each result from the rows that those joins have found; see
	// package runtime/star.
	if l := ctx.setup.Star; l != nil {
		home := star.NewHome(l, ctx.Sources)
		stage.Assemble(o, home)
		if ctx.Throttle != nil {
			ctx.Throttle(home.IsFull)
		}
	}
	return o, err
}

// RowsOf returns the stage that stores the rows of a source or an operator, or nil.
func (g *Graph) RowsOf(owner string) *StageNode {
	if o := g.Operator(owner); o != nil {
		return o.Rows
	}
	if s := g.Source(owner); s != nil {
		return s.Rows
	}
	return nil
}

// Inputs returns the streams that the operator reads: From, and then the right side of a join.
func (o *OperatorNode) Inputs() []string { return slices.Concat(o.InputsBySide()...) }

// InputsBySide returns the streams of each side of o. An operator with one input has only the left side.
func (o *OperatorNode) InputsBySide() [][]string {
	if o.Sides == nil {
		return [][]string{o.From}
	}
	return [][]string{o.From, o.Sides[verb.Right].From}
}

// ByKey reports whether the verb of o or the stage before it has keyed state.
func (o *OperatorNode) ByKey() bool { return o.Keyed || o.Order != nil }

// UsesWatermarks reports whether the verb itself gets watermarks. It does if it is asynchronous,
// changes event times, or has state and handles time itself. With verb.InOrder, the stage Order
// does that for it.
func (o *OperatorNode) UsesWatermarks() bool {
	return o.Compiled.Async || o.Compiled.Retimes != nil || o.Keyed && o.Compiled.Time != verb.InOrder
}

// PassesTable reports whether o reads a table and handles each row alone, as a filter or a map
// does.
func (o *OperatorNode) PassesTable() bool { return o.In.Table && o.Compiled.Tables == verb.RowByRow }

// ExpandsTable reports whether the verb of o turns each row of a table into several rows.
func (o *OperatorNode) ExpandsTable() bool { return o.PassesTable() && o.Op == Unnest }
