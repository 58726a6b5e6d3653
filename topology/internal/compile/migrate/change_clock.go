package migrate

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/verb"
)

// When a source loses its event time, its Kafka timestamps may be far ahead of the stored times, and
// would end each TTL at once. The TTL of the stored keys therefore starts again at the time of the
// checkpoint. Their timers stay, because a timer that finds a later use sets itself again.

// ttlRestarter is a verb.State that can do so.
type ttlRestarter interface {
	// RestartTTL returns a migration after which each key counts as used at the given time or later. Its
	// Value is nil if there is no TTL, or if the results depend on the stored times in another way.
	RestartTTL(at time.Time) verb.Migration
}

func canRestartTTL(state verb.State) bool {
	r, ok := state.(ttlRestarter)
	return ok && r.RestartTTL(time.Time{}).Value != nil
}

// restartTTL adds that migration if the step needs it. It reports whether the TTL is then safe from the
// former clock, which it is not if sorted records still have those times.
func (s *stateChange) restartTTL() bool {
	stored, ok := s.stored.(ttlRestarter)
	if !ok || !canRestartTTL(s.stored) || !canRestartTTL(s.state) || !s.losesClock() {
		return false
	}

	s.include(verb.Comparison{
		Migrate:  func(taken, _ time.Time) verb.Migration { return stored.RestartTTL(taken) },
		Warnings: []string{"its TTL now counts Kafka timestamps, and starts again for all stored keys"},
	})
	return !slices.ContainsFunc(s.before.Operators, func(o blueprint.OperatorBlueprint) bool {
		sorts := o.Copied || !o.Step.Arrival && waitingIn(blueprint.VerbsOf(s.now), s.before, o.Name) != ordering.Never
		return sorts && blueprint.Reaches(s.before, stepname.Owner(o.Name), []string{s.was.Name})
	})
}

// losesClock reports whether Kafka timestamps replace the event times of a source of the step.
func (p operatorPair) losesClock() bool {
	return slices.ContainsFunc(sourcesOf(p.before, p.was.Name), func(source string) bool {
		had, _ := blueprint.HadEventTime(p.before, source)
		return had && jumpsToKafkaTime(p.before, p.now, source)
	})
}

// jumpsToKafkaTime is losesClock for one source that had event time.
func jumpsToKafkaTime(before, now *blueprint.Blueprint, source string) bool {
	g := blueprint.GraphOf(now)
	if g == nil || blueprint.SortsByKafkaTime(before, source) {
		return false
	}
	s := g.Source(source)
	return s != nil && !s.Time.IsEventTime()
}

// misdatesTTL reports whether in-flight records with event times would reach a TTL through an operator
// that now gets Kafka timestamps.
func misdatesTTL(before, now *blueprint.Blueprint, operator string) bool {
	jumps := func(source string) bool { return jumpsToKafkaTime(before, now, source) }
	restarts := func(o blueprint.OperatorBlueprint) bool {
		state, _ := blueprint.StateOf(blueprint.VerbsOf(now), &o) // Compare reports the error
		return canRestartTTL(state) && blueprint.Reaches(now, operator, []string{o.Name})
	}
	return slices.ContainsFunc(now.Operators, restarts) && slices.ContainsFunc(sourcesOf(now, operator), jumps)
}
