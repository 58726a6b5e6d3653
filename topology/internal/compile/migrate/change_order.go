package migrate

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/described"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// A source gains event time with its first window, and loses it with its last one. The other readers
// of the source keep their state through that, if they take their records on arrival.

// matchEventTime accepts that the input has gained or lost event time, if the operator ignores it.
func (s *stateChange) matchEventTime() {
	stored, wasNeutral := s.stored.(dag.TimeNeutral)
	state, isNeutral := s.state.(dag.TimeNeutral)
	if !wasNeutral || !isNeutral || stored.HasEventTime() == state.HasEventTime() {
		return
	}

	timed := s.was
	if state.HasEventTime() {
		timed = s.is
	}
	if !described.OnArrival(timed) || described.ForgetsRepeats(s.was) || described.ForgetsRepeats(s.is) {
		return
	}

	adapted := stored.WithEventTime(state.HasEventTime())
	if adapted == nil {
		return
	}
	s.stored = adapted

	// Some verbs describe their input only with event time, because only then can they buffer it.
	_, wasDescribed := s.args[dag.InputArg]
	switch input, isDescribed := s.is.StateArgs[dag.InputArg]; {
	case !isDescribed:
		delete(s.args, dag.InputArg)
	case s.args == nil:
		s.args = map[string]string{dag.InputArg: input}
	case !wasDescribed:
		s.args[dag.InputArg] = input
	}
}

// sequenceIsObsolete reports whether a stored step is the stage Sequence of an operator whose results
// no longer have event time. The stage stores only times, by which no reader can sort any more.
// It is also obsolete if the operator continues from a sorted copy that did not have it.
func sequenceIsObsolete(stored *blueprint.OperatorBlueprint, before, now *blueprint.Blueprint) bool {
	g := blueprint.GraphOf(now)
	if g == nil || stored.StateKind != stage.Sequence {
		return false
	}

	owner := g.Operator(stepname.Owner(stored.Name))
	if owner == nil {
		return false
	}

	onlyInOriginal := !stored.Copied && before.Operator(owner.Name).Copied
	return !owner.Out.Timed || onlyInOriginal && g.OnlySorted(owner.Name)
}
