package waiting

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
)

// Suppose that records wait in a backlog with event times of last year, and an edit switches their
// source to Kafka timestamps. Old and new records can no longer be sorted together.
//
// The restore can then carry the old records over to the new clock: the step processes them before
// all new ones, and their TTL starts again. This file calls those carried records. Carrying is fine
// for a count, and wrong if a window downstream needs the times of the records. This file tells the
// cases apart.
//
// ../../doc.go defines "backlog".

// getsOtherClock reports whether a source of the waiting records switches between times from a
// field and Kafka timestamps, and still feeds o, the successor of the stored step. A source for
// which continuesKafkaTime is true does not count, because its clock does not jump.
//
// stored describes the waiting records, and input the records that o gets after the edit. In both,
// the field Dated lists the sources whose times come from a field.
func (r *planner) getsOtherClock(
	was *blueprint.OperatorBlueprint, o *dag.OperatorNode, stored, input blueprint.Backlog,
) bool {
	return slices.ContainsFunc(inspect.SourcesOf(r.before, was.Name), func(source string) bool {
		return slices.Contains(stored.Dated, source) != slices.Contains(input.Dated, source) &&
			r.now.Reaches(source, o.Inputs()) && !r.continuesKafkaTime(source)
	})
}

// canCarry reports whether the waiting records of a stored step (was) can be carried into the
// operator o; see runtime/keyed/carried.go. No operator downstream may need their event times.
//
// Nor may earlier results of the stored step still be in flight or wait in a queue downstream. The
// results of carried records go to the front of each queue, and would overtake them. If the
// checkpoint has in-flight records, each operator downstream that has state is assumed to await some.
func (r *planner) canCarry(was *blueprint.OperatorBlueprint, o *dag.OperatorNode) bool {
	owner := stepname.Owner(was.Name)
	// Two cases rule carrying out at once. Behind a join that does not sort, the clock of a record
	// is unknown. And if the results of this operator are sorted downstream in both pipelines,
	// earlier ones may still wait there.
	if r.followsUnsortedJoin(o) || r.hasOrderedReader(o.Name) && inspect.WaitsBehind(r.graph.Verbs, r.before, owner) {
		return false
	}

	return !slices.ContainsFunc(r.graph.Operators, func(reader dag.OperatorNode) bool {
		awaits := r.before.InFlight && reader.Keyed && reader.Name != o.Name
		return (r.needsTimes(&reader) || awaits) && r.now.Reaches(o.Name, []string{reader.Name})
	})
}

// guardNewReaders makes the restore fail if it finds a record that an earlier edit has carried,
// upstream of a new or changed operator that needs the times of its records.
//
// Suppose that one edit carries the records before a count, and the next adds a window downstream
// of that count. If a carried record still waits, the window would get a time of the former clock.
func (r *planner) guardNewReaders() {
	var readers []string
	for _, t := range r.list {
		o, was := r.graph.Operator(t.To), r.before.Operator(t.From)
		// An operator is new or changed if it has no stored step, loses its state, or computes
		// something else.
		if o != nil && r.needsTimes(o) && (was == nil || t.Empty && o.Keyed || !diff.SameStep(was, r.now.Operator(t.To))) {
			readers = append(readers, t.To)
		}
	}

	for _, t := range r.list.Continuing() {
		if !r.now.Reaches(stepname.Owner(t.To), readers) || !r.mayHaveCarried(t.From) {
			continue
		}
		// Check the step's own queue (Source), and those that it takes over from removed stages.
		for _, w := range slices.Concat(t.Inherited(), []*action.WaitingRecords{{Step: t.Source()}}) {
			refusal := &action.WaitingRecords{Step: w.Step, Obstacle: action.EarlierEdit, OnlyCarried: true}
			t.DoAlso(action.InheritWaiting{Records: refusal})
		}
	}
}

// mayHaveCarried reports whether a stored step may hold records that an earlier edit has carried.
// That requires a TTL that an edit can start again for the stored keys (inspect.CanRestartTTL). The
// TTL may be that of the step's operator. It may be downstream, since a step also queues a backlog
// for a later TTL, or upstream, since the results of carried records are carried too. A step whose
// description is marked Partial comes from a plan of version 0, which has no carried records.
func (r *planner) mayHaveCarried(step string) bool {
	owner := stepname.Owner(step)
	return slices.ContainsFunc(r.before.Operators, func(o blueprint.OperatorBlueprint) bool {
		related := r.before.Reaches(o.Name, []string{owner}) || r.before.Reaches(owner, o.From)
		return related && !o.Step.Partial && inspect.CanRestartTTL(r.now, &o)
	})
}

// needsTimes reports whether the results of o depend on the times of its records, other than by a
// TTL. Examples are a window (Closes), an operator that sets another event time (Retimes), and a
// verb with state that cannot take a record of any time (not Flexible).
func (r *planner) needsTimes(o *dag.OperatorNode) bool {
	is := r.now.Operator(o.Name)
	// A step that compares the times of its records, such as a deduplication whose keys expire, can
	// go wrong if the clock jumps back. It tolerates carried records only if it is no such
	// deduplication, takes its records on arrival, and has a TTL that can start again.
	if inspect.ComparesTimes(r.now, is) {
		return is.Step.ForgetsRepeats() || waitsForWatermark(o) || !inspect.CanRestartTTL(r.now, is)
	}
	return o.Closes() || is.Retimes != "" || o.Keyed && !o.Compiled.Traits.Pace.Flexible
}

// followsUnsortedJoin reports whether o is downstream of a join that stores the records of a
// backlog as they arrive, without sorting them. A result of that join has the later time of its two
// rows, which is unknown if one row has the old clock and the other the new one.
func (r *planner) followsUnsortedJoin(o *dag.OperatorNode) bool {
	return slices.ContainsFunc(r.graph.Operators, func(join dag.OperatorNode) bool {
		return join.Compiled.Traits.Pace.Order == pace.Any && r.now.Reaches(join.Name, o.Inputs())
	})
}

// continuesKafkaTime reports whether a source gains event time while operators have stored its
// Kafka timestamps. The source's clock then continues from those timestamps, instead of jumping to
// the event times; see setup.AfterKafkaTime. Its waiting records thus have the same clock as its
// new ones.
func (r *planner) continuesKafkaTime(source string) bool {
	had, known := r.before.HadEventTime(source)
	needs := func(t decision.Transition) bool {
		return t.Continues() && slices.Contains(action.Get[action.ResumeClocks](t.Actions).FromKafkaTime, source)
	}
	return known && !had && slices.ContainsFunc(r.list, needs)
}
