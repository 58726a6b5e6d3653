package waiting

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// If a source loses its event time, a count downstream no longer sorts:
//
//	stored:  orders -> total.order -> total
//	now:     orders ----------------> total
//
// The records in total.order were read from Kafka, and have not been counted yet.
//
// When an edit removes a stage Order, its records can move to the queue of the step that they were
// waiting for. That step is called the receiver. It handles them in their order, before any newer
// record of their key.
//
// ../../doc.go defines "stage", "backlog" and "transition".

// queueReceiver returns the transition of the step that takes over the records of t, if t removes a
// stage Order. It returns nil for any other transition, and if no step can take the records.
func (r *planner) queueReceiver(t *decision.Transition) *decision.Transition {
	was := r.before.Operator(t.From)
	// To is "" if the edit removes the step.
	if t.To != "" || was == nil || was.StateKind != stage.Order {
		return nil
	}

	owner := r.before.Operator(stepname.Owner(was.Name))
	switch _, err := blueprint.StateOf(nil, was); {
	case err != nil, owner == nil:
		return nil
	// The stage has queued only backlogs for a TTL. Its owner can queue those itself.
	case r.queuesBacklog(was.Name):
		return r.successor(owner.Name)
	// Removing a stage with a sorted copy (Copied) also discards that copy, so it is a loss whether
	// or not the records could move. A stage that passes records on as they arrive (Arrival) is
	// usually empty, and is handled separately.
	case was.Copied, was.Step.Arrival: // see RemovedArrivalSteps
		return nil
	// The owner is a running aggregate, as in the example above.
	case owner.State != nil:
		return r.successor(owner.Name)
	}
	return r.receiverAfterSorter(owner)
}

// receiverAfterSorter returns the step that takes over the records of an operator that only sorts,
// or nil. SQL can put such an operator upstream of the verbs over and match, for OVER and
// MATCH_RECOGNIZE. Both have a queue that can take its records.
//
// The queued records are stored under keys in the current key form, so the reader must use that
// form too, or it would not find them. In the new pipeline, the reader must not sort by event time:
// it either has none, or takes its records on arrival.
func (r *planner) receiverAfterSorter(sorter *blueprint.OperatorBlueprint) *decision.Transition {
	reader := inspect.SortsFor(r.before, sorter)
	if reader == nil || reader.KeyForm != blueprint.CanonicalKeyForm {
		return nil
	}

	receiver := r.successor(reader.Name)
	hasQueue := reader.Step.Kind == steps.Over || reader.Step.Kind == steps.Match
	if receiver == nil || !hasQueue {
		return nil
	}
	if o := r.graph.Operator(receiver.To); o.In.Timed && !o.Compiled.Arrival {
		return nil
	}
	return receiver
}

// successor returns the transition that continues with the state of a stored step, or nil.
func (r *planner) successor(step string) *decision.Transition {
	if i := slices.IndexFunc(r.list, func(t decision.Transition) bool { return t.Continues() && t.From == step }); i >= 0 {
		return &r.list[i]
	}
	return nil
}

// handOver gives the records of a removed stage to its receiver. If they cannot move, the outcome
// depends on the stage. One that waits for the watermark nearly always has records, so its removal
// stays a loss. One that queues only backlogs is usually empty, so the edit is accepted, and the
// restore fails if it finds a record.
func (r *planner) handOver(t, receiver *decision.Transition) {
	// Obstacle, if set, tells why the records cannot move, such as "they lack the field tip".
	records := r.planRecords(t, receiver)
	if records.Obstacle != "" && !r.queuesBacklog(t.From) {
		t.Note("its records cannot move on, because " + records.Obstacle)
		return
	}

	receiver.DoAlso(action.InheritWaiting{Records: records})
	// The records can move, but the stage's sorted copy is still discarded. So t keeps its loss.
	if r.before.Operator(t.From).Copied {
		return
	}
	t.Changes = nil
	t.Report(verb.Dropped, "%s takes over any records that wait in it", r.name(receiver.To))
}

// LosesQueue reports whether t discards the state of a stage Order, because the stage is removed,
// or because its records are encoded for a topic to which they can no longer go. Such a stage
// stores only waiting records, so the loss needs no consent if it is empty.
func LosesQueue(t *decision.Transition) bool {
	return action.Has[action.DropQueue](t.Actions) && len(t.Losses()) > 0
}

// sortedRecords describes the records in a stored stage Order that waits for the watermark. The
// parameter order is that stage, and receiver is the step that gets the records. input describes
// the new records of the receiver.
func (r *planner) sortedRecords(
	order, receiver *blueprint.OperatorBlueprint, input blueprint.Backlog,
) (stored blueprint.Backlog) {
	state, _ := blueprint.StateOf(nil, order) // queueReceiver has checked it
	if s, ok := state.(*stage.State); ok {
		stored.Values, stored.Changes = s.Values, s.Changes
	}

	// Unread lists the columns that may be null in these records, because an earlier edit added them
	// and nothing has read them since.
	stored.Unread = r.before.Lacking()[order.Name]
	// Dated lists the sources whose times come from a field, which at first is assumed for all
	// sources of a sorting stage. If the receiver still gets event times, or gets Kafka timestamps
	// in both pipelines, its clock does not change. Equal lists in stored and input tell that to
	// getsOtherClock.
	stored.Dated = inspect.SourcesOf(r.before, order.Name)
	if inspect.CarriesEventTimes(r.now, receiver.From) ||
		diff.NewPair(r.before, r.now, order, receiver).StaysOnKafkaTime() {
		stored.Dated = input.Dated
	}
	return stored
}
