package verbstate

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A TTL compares the last use of a key with the times of new records. This file keeps that working
// when an edit changes where those times come from, as for a topic that was loaded today with the
// events of last year.
//
// When a source loses its event time, its Kafka timestamps may be far ahead of the stored times,
// and would end each TTL at once. The TTL of the stored keys therefore starts again at the time of
// the checkpoint. Their timers stay, because a timer that finds a later use sets itself again.
//
// ../../doc.go defines "final row".

// restartTTL adds the migration that restarts the TTL of all keys, if a source of the step switches
// to Kafka timestamps. It reports true if it has added the migration, and if that is enough. It is
// not enough if records that wait in this operator or upstream still have their old event times,
// because the keys that they create would expire at once.
func (s *Result) restartTTL() bool {
	stored, ok := s.stored.(inspect.TTLRestarter)
	if !ok || !inspect.CanRestartTTL(s.Now, s.Was) || !inspect.CanRestartTTL(s.Now, s.Is) || !losesClock(s.Pair) {
		return false
	}

	s.include(verb.Comparison{
		Migrate:  func(taken, _ time.Time) verb.Migration { return stored.RestartTTL(taken) },
		Warnings: []string{"its TTL now counts Kafka timestamps, and starts again for all stored keys"},
	})
	// Look for a stored step, in this operator or upstream, in which records wait for the watermark
	// and would bring their old times to the restarted TTL.
	return !slices.ContainsFunc(s.Before.Operators, func(o blueprint.OperatorBlueprint) bool {
		precedes := s.Before.Reaches(stepname.Owner(o.Name), []string{s.Was.Name})
		return precedes && s.Sorts(s.Before, &o) && !survivesQueueOf(s.Pair, &o)
	})
}

// markFormerClock handles the opposite jump for a join, from Kafka timestamps to event time. A
// stored order has today's timestamp, and its refund now gets an event time of last year. They are
// more than a TTL apart, and would not match. So the stored rows are marked as earlier than all new
// ones.
//
// Only the state of a join has the method RedatesWaitingRecords. Its RestartTTL with the zero time
// sets that mark.
func (s *Result) markFormerClock() {
	stored, isJoin := s.stored.(interface {
		inspect.TTLRestarter
		RedatesWaitingRecords()
	})
	g := s.Now.Graph()
	if !isJoin || g == nil || !inspect.CanRestartTTL(s.Now, s.Was) {
		return
	}

	jumps := func(name string) bool {
		had, known := s.Before.HadEventTime(name)
		source := g.Source(name)
		// Extraction.Program reads the event time from the record. It is nil for Kafka timestamps.
		dated := source != nil && source.Time.IsEventTime() && source.Extraction.Program != nil
		// Nothing jumps if the clock of the source can go on from the Kafka timestamp that it has reached.
		return known && !had && dated && !inspect.ContinuesFromKafkaTime(s.Now, name)
	}
	if slices.ContainsFunc(inspect.SourcesOf(s.Before, s.Was.Name), jumps) {
		s.include(verb.Comparison{
			Migrate: func(_, _ time.Time) verb.Migration { return stored.RestartTTL(time.Time{}) },
			Notes:   []string{"its stored rows also meet new rows whose event time is more than a TTL earlier"},
		})
	}
}

// survivesQueueOf reports whether the step of p can restart its TTL although records may wait in
// the stored step o, which belongs to the same operator or to one upstream. Such a record still has
// its event time of last year, so a key that it creates in the step of p would expire at once. The
// result is always false if o has a sorted copy, because records wait in that copy too.
func survivesQueueOf(p diff.Pair, o *blueprint.OperatorBlueprint) bool {
	state, _ := blueprint.StateOf(p.Now.Verbs(), o) // Compare reports the error
	// A join with a TTL gives its waiting records new times when that TTL restarts.
	if _, redates := state.(interface{ RedatesWaitingRecords() }); redates && inspect.HasTTL(p.Now, o) {
		return !o.Copied
	}

	// The step's own stage Rows lies downstream of the TTL. And a reader of tables (Mirrors) keeps
	// its keys until their rows are final, whatever times the changes have.
	isOwnTable := o.Name == p.Was.Name+stepname.Rows
	ofTable := o.StateKind == stage.Rows || len(o.Mirrors) > 0
	return !o.Copied && (isOwnTable || ofTable && len(p.Was.Mirrors) > 0)
}

// losesClock reports whether Kafka timestamps replace the event times of a source of the step.
func losesClock(p diff.Pair) bool {
	return slices.ContainsFunc(inspect.SourcesOf(p.Before, p.Was.Name), func(source string) bool {
		had, _ := p.Before.HadEventTime(source)
		return had && diff.JumpsToKafkaTime(p.Before, p.Now, source)
	})
}

// keepsClocks reports whether each source of the step has its times from a field in both pipelines,
// or from Kafka in both. For example, a join of one source of each kind may stop sorting its
// records by time after an edit. If both sources keep their clocks, its stored times stay valid.
func keepsClocks(p diff.Pair) bool {
	g := p.Now.Graph()
	sources := slices.Concat(inspect.SourcesOf(p.Before, p.Was.Name), inspect.SourcesOf(p.Now, p.Is.Name))
	return g != nil && !slices.ContainsFunc(sources, func(name string) bool {
		had, known := p.Before.HadEventTime(name)
		// A source is dated if it reads its times from a field. In the new plan, such a source has
		// an Extraction.Program. A source that either plan does not describe counts as changed.
		wasDated, s := had && !p.Before.SortsByKafkaTime(name), g.Source(name)
		return !known || s == nil || wasDated != (s.Extraction.Program != nil)
	})
}

// endsJoinTTL reports whether the edit removes the TTL of a join, which then compares no stored
// time. The join itself refuses that if its results are a table. Only the state of a join has the
// method RedatesWaitingRecords.
//
// The caller has checked that the stored step had a TTL. The result is false if the join could no
// longer read the records that wait in it; see readsWaitingRecords.
func (s *Result) endsJoinTTL() bool {
	_, isJoin := s.state.(interface{ RedatesWaitingRecords() })
	return isJoin && !inspect.HasTTL(s.Now, s.Is) && readsWaitingRecords(s.Pair)
}

// endFinalRows handles a table whose operator loses its TTL. The stored description of the table
// says that its rows can become final, and the new one does not. That difference must not cause a
// refusal, so the flag is cleared in the stored description.
func (s *Result) endFinalRows() {
	if stored, ok := s.stored.(*stage.State); ok && s.EndsFinalRows() {
		stored.Final = false
	}
}
