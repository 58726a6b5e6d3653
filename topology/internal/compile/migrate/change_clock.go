package migrate

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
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

func canRestartTTL(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	state, _ := blueprint.StateOf(blueprint.VerbsOf(now), o) // Compare reports the error
	r, ok := state.(ttlRestarter)
	return ok && r.RestartTTL(time.Time{}).Value != nil && (hasTTL(now, o) || comparesTimes(now, o))
}

// restartTTL adds that migration if the step needs it. It reports whether the TTL is then safe from the
// former clock, which it is not if sorted records still have those times.
func (s *stateChange) restartTTL() bool {
	stored, ok := s.stored.(ttlRestarter)
	if !ok || !canRestartTTL(s.now, s.was) || !canRestartTTL(s.now, s.is) || !s.losesClock() {
		return false
	}

	s.include(verb.Comparison{
		Migrate:  func(taken, _ time.Time) verb.Migration { return stored.RestartTTL(taken) },
		Warnings: []string{"its TTL now counts Kafka timestamps, and starts again for all stored keys"},
	})
	return !slices.ContainsFunc(s.before.Operators, func(o blueprint.OperatorBlueprint) bool {
		precedes := blueprint.Reaches(s.before, stepname.Owner(o.Name), []string{s.was.Name})
		return precedes && s.sorts(s.before, &o) && !s.survivesQueueOf(&o)
	})
}

// markFormerClock makes the stored rows of a join count as earlier than all new ones, if a source jumps to
// event time. That time may be more than a TTL behind, and the rows would then not meet.
func (s *stateChange) markFormerClock() {
	stored, isJoin := s.stored.(interface {
		ttlRestarter
		RedatesWaitingRecords()
	})
	g := blueprint.GraphOf(s.now)
	if !isJoin || g == nil || !canRestartTTL(s.now, s.was) {
		return
	}

	jumps := func(name string) bool {
		had, known := blueprint.HadEventTime(s.before, name)
		source := g.Source(name)
		dated := source != nil && source.Time.IsEventTime() && source.Extraction.Program != nil
		return known && !had && dated && !handsOver(s.now, name)
	}
	if slices.ContainsFunc(sourcesOf(s.before, s.was.Name), jumps) {
		s.include(verb.Comparison{
			Migrate: func(_, _ time.Time) verb.Migration { return stored.RestartTTL(time.Time{}) },
			Notes:   []string{"its stored rows also meet new rows whose event time is more than a TTL earlier"},
		})
	}
}

// survivesQueueOf reports whether the records that wait in a stored step cannot end the TTL of p early.
// The changes of a table cannot, because a key over a table stays until its rows are final.
func (p operatorPair) survivesQueueOf(o *blueprint.OperatorBlueprint) bool {
	state, _ := blueprint.StateOf(blueprint.VerbsOf(p.now), o) // Compare reports the error
	if _, redates := state.(interface{ RedatesWaitingRecords() }); redates && hasTTL(p.now, o) {
		return !o.Copied
	}

	isOwnTable := o.Name == p.was.Name+stepname.Rows
	ofTable := o.StateKind == stage.Rows || len(o.Mirrors) > 0
	return !o.Copied && (isOwnTable || ofTable && len(p.was.Mirrors) > 0)
}

// losesClock reports whether Kafka timestamps replace the event times of a source of the step.
func (p operatorPair) losesClock() bool {
	return slices.ContainsFunc(sourcesOf(p.before, p.was.Name), func(source string) bool {
		had, _ := blueprint.HadEventTime(p.before, source)
		return had && jumpsToKafkaTime(p.before, p.now, source)
	})
}

// keepsClocks reports whether each source of the step has its times from a field in both pipelines, or from
// Kafka in both. A join with one source of each kind can stop sorting without a jump of either clock.
func (p operatorPair) keepsClocks() bool {
	g, sources := blueprint.GraphOf(p.now), slices.Concat(sourcesOf(p.before, p.was.Name), sourcesOf(p.now, p.is.Name))
	return g != nil && !slices.ContainsFunc(sources, func(name string) bool {
		had, known := blueprint.HadEventTime(p.before, name)
		wasDated, s := had && !blueprint.SortsByKafkaTime(p.before, name), g.Source(name)
		return !known || s == nil || wasDated != (s.Extraction.Program != nil)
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
		return canRestartTTL(now, &o) && blueprint.Reaches(now, operator, []string{o.Name})
	}
	return slices.ContainsFunc(now.Operators, restarts) && slices.ContainsFunc(sourcesOf(now, operator), jumps)
}
