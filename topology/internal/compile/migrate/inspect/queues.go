package inspect

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// A step can hold records in its state until the watermark reaches them. After an edit, those
// records still have the columns and keys of the old pipeline, and may need a migration. These
// functions tell from a blueprint which steps can hold any. A stage Order comes in three kinds:
//
//	it sorts by time           it nearly always holds records
//	it passes them on arrival  it holds records only in a backlog, or just after an edit
//	it sorts only for a sink   it holds encoded results, which no edit needs to convert
//
// ../../doc.go defines "stage" and "blueprint".

// waiter is a verb.State that tells whether records wait in it. WaitingIn assumes that none wait in
// a state without this method.
type waiter interface {
	Waiting() ordering.Waiting
}

// WaitingIn tells whether records may wait for the watermark in the operator or stage of b that is
// called name. The result is Never, Always or UnlessArrival. The last means that records wait, and
// that the option order: arrival would release them. r has the verbs.
func WaitingIn(r *dag.Registry, b *blueprint.Blueprint, name string) ordering.Waiting {
	o, owner := b.Operator(name), b.Operator(stepname.Owner(name))
	state, _ := blueprint.StateOf(r, o) // after an error, Compare reports the step's state as lost
	w, ok := state.(waiter)
	switch {
	// The state has no waiting records, or the step is a stage of a source. Such a stage counts as
	// Never because all readers of the source are downstream of it: no edit can move a reader
	// around the records that wait there.
	case !ok || owner == nil:
		return ordering.Never
	// The step takes records on arrival, and keeps no result waiting either.
	case o.Step.Immediate:
		return ordering.Never
	case w.Waiting() != ordering.UnlessArrival:
		return w.Waiting()
	// Taking records on arrival would release them, and the step does so already.
	case o.Step.Arrival:
		return ordering.Never
	// The stage sorts for a verb other than an aggregate. That may be an added verb, which need not
	// have the option order: arrival.
	case o.StateKind == stage.Order && !owner.Aggregates():
		return ordering.Always
	}
	return ordering.UnlessArrival
}

// WaitsBehind reports whether results of an operator of b may wait for the watermark in a step
// downstream. They may in any step with a sorted copy (Copied).
//
// WaitingIn can return Always for a step that takes its input on arrival (Step.Arrival), because
// the step may hold records for another reason, as an over with lead does. Such a step does not
// sort its input, and so does not count here.
func WaitsBehind(verbs *dag.Registry, b *blueprint.Blueprint, operator string) bool {
	return slices.ContainsFunc(b.Operators, func(o blueprint.OperatorBlueprint) bool {
		waits := o.Copied || WaitingIn(verbs, b, o.Name) != ordering.Never && !o.Step.Arrival
		return waits && b.Reaches(operator, o.From)
	})
}

// IsArrivalStage reports whether o is a stage Order that takes records on arrival. A stage with a
// sorted copy (Copied) does not count, because records wait in that copy. o may be nil.
func IsArrivalStage(o *blueprint.OperatorBlueprint) bool {
	return o != nil && o.StateKind == stage.Order && o.Step.Arrival && !o.Copied
}

// DrainsAtOnce reports whether a step is a running aggregate without a TTL (Life) in event time.
// Such an aggregate does not queue records itself. But a restore after an edit may put records that
// were waiting in the old pipeline into its queue. It then processes them all at the start, before
// any new record.
func DrainsAtOnce(o *blueprint.OperatorBlueprint) bool {
	return o.State != nil && (o.State.Life == nil || o.State.Life.By != aggregate.EventTime)
}

// OrderStateOf returns the description of the state of a stage Order, or the zero value. o may be
// nil.
func OrderStateOf(o *blueprint.OperatorBlueprint) *stage.State {
	if o != nil && o.StateKind == stage.Order {
		return StageStateOf(o)
	}
	return new(stage.State)
}

// StageStateOf decodes the description that a blueprint has of a stage's state, such as its
// columns. It returns the zero value for any other step.
func StageStateOf(o *blueprint.OperatorBlueprint) *stage.State {
	state, _ := blueprint.StateOf(nil, o) // Compare reports the error
	if s, ok := state.(*stage.State); ok {
		return s
	}
	return new(stage.State)
}

// EncodingOf returns the encoding of the finished results in a stage Order, or "". o may be nil.
func EncodingOf(o *blueprint.OperatorBlueprint) string { return OrderStateOf(o).Encoded }

// SortsResults reports whether o is a stage that sorts only for a sink, and so holds finished
// results.
func SortsResults(o *blueprint.OperatorBlueprint) bool { return EncodingOf(o) != "" }

// TopicOfResults returns the topic of a stage that sorts only for a sink. It returns "" unless
// exactly one sink reads the stage's owner.
func TopicOfResults(b *blueprint.Blueprint, step string) string {
	if _, sinks := Readers(b, stepname.Owner(step)); len(sinks) == 1 {
		return sinks[0].Topic
	}
	return ""
}
