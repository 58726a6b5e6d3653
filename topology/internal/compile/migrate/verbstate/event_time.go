package verbstate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// In SQL, adding a window to one query gives its source event time, and so changes the description
// of each other step downstream of that source. Such an edit should not cost the other queries
// their state, and neither should the opposite edit.
//
// The danger is a jump of the clock, which follows the Kafka timestamps in a source without event
// time. Take a topic that was loaded today with the events of last year. If its source loses event
// time, the clock jumps a year ahead, and would expire all keys. A TTL therefore starts again; see
// ttl.go. If the source gains event time, the clock may jump back. A step that compares times, such
// as a deduplication within an hour, then cannot keep its state.
//
// A step also loses event time if a join before it stops sorting. The records then still carry
// their event times, so nothing jumps. Without event time, a step releases the records that have
// waited in it.

// matchEventTime accepts that the input has gained or lost event time, if the entries stay valid.
// It does so by changing s.stored. An early return leaves any difference in place, and compareRest
// (compare.go) then accepts or refuses it. Only a state that implements dag.TimeNeutral can make
// the switch.
func (s *Result) matchEventTime(before, now *blueprint.Blueprint) {
	// These two adapt a TTL to a clock that jumps back or ahead; see ttl.go. They precede the early
	// return, because a source can change its clock although this step neither gains nor loses event
	// time. restarted is true if the TTL starts again, and no waiting record brings an old time to it.
	s.markFormerClock()
	restarted := s.restartTTL()
	stored, wasNeutral := s.stored.(dag.TimeNeutral)
	state, isNeutral := s.state.(dag.TimeNeutral)
	if !wasNeutral || !isNeutral || stored.HasEventTime() == state.HasEventTime() {
		return
	}

	// expires is true if the step has a TTL before and after the edit. sameClock is true if its stored
	// times stay comparable with new ones, although its input loses its event times. They do if the
	// TTL has restarted, if all sources had Kafka timestamps anyway (StaysOnKafkaTime), or if each
	// source takes its times from a field in both pipelines or from Kafka in both (keepsClocks).
	expires := inspect.HasTTL(now, s.Was) && !s.EndsTTL() && !s.endsJoinTTL()
	losesTimes := stored.HasEventTime() && !inspect.CarriesEventTimes(now, s.Is.From)
	sameClock := losesTimes && (restarted || s.StaysOnKafkaTime() || keepsClocks(s.Pair))
	if losesTimes && s.needsEventTimes(expires, sameClock) {
		return
	}
	// The clock does not jump if the stored times stay comparable, or if the step gains event time
	// and its sources continue from the Kafka timestamps that they have reached.
	continuous := sameClock || state.HasEventTime() && continuesClocks(before, now, s.Is.Name)
	// The clock may jump back, which gives wrong results in a step that compares times.
	if !continuous && inspect.ComparesTimes(now, s.Is) {
		return
	}

	// The verb can still refuse: WithEventTime returns nil if its results depend on the stored
	// times.
	adapted := stored.WithEventTime(state.HasEventTime())
	if adapted == nil {
		return
	}
	s.stored = adapted
	if expires && state.HasEventTime() {
		s.Notes = append(s.Notes, "its TTL now counts event time, from the timestamps that its keys have stored")
	}
	s.matchDescribedInput()
}

// matchDescribedInput accepts that the description of the input appears among the arguments of the
// state, or disappears. That description (dag.InputArg) has the format and the columns. Some verbs
// have it only with event time, because only then do they buffer input records.
func (s *Result) matchDescribedInput() {
	_, wasDescribed := s.args[dag.InputArg]
	switch input, isDescribed := s.Is.StateArgs[dag.InputArg]; {
	case !isDescribed:
		delete(s.args, dag.InputArg)
	case s.args == nil:
		s.args = map[string]string{dag.InputArg: input}
	case !wasDescribed:
		s.args[dag.InputArg] = input
	}
}

// needsEventTimes reports whether the entries are unusable once the input carries no event times.
// Kafka timestamps may be far ahead of the stored times, and would end each TTL at once. The
// records that wait in the step must also fit its new input.
//
// expires is true if the step has a TTL before and after the edit. sameClock is true if its stored
// times stay comparable with the new ones.
func (s *Result) needsEventTimes(expires, sameClock bool) bool {
	// The stored times matter to a TTL, and to any step that does not ignore its clock. Records may
	// wait in a step that sorts, and in one with a TTL, which queues records to sort them while it
	// reads a backlog.
	usesTimes := expires || !ignoresClock(s.Pair)
	mayWait := expires || !s.Was.Step.Arrival
	return usesTimes && !sameClock || mayWait && !readsWaitingRecords(s.Pair)
}

// ignoresClock reports whether a jump of the clock is harmless to the stored step, apart from any
// TTL. That holds for a step that takes records on arrival, for one that only passes or drops
// records, and for a verb whose state declares it. A stage Rows that sorts is judged by the state
// of the operator that it belongs to.
func ignoresClock(p diff.Pair) bool {
	o := p.Was
	if o.Step.Arrival || o.Step.OnlySelects() {
		return true
	}
	if owner := p.Before.Operator(stepname.Owner(o.Name)); owner != nil && o.StateKind == stage.Rows {
		o = owner
	}

	state, _ := blueprint.StateOf(p.Now.Verbs(), o) // Compare reports the error
	timeless, ok := state.(interface{ IgnoresClock() bool })
	return ok && timeless.IgnoresClock()
}

// readsWaitingRecords reports whether the step can still read the records that wait in it. Stored
// records are normally converted by comparing the old and the new description of the input. A verb
// may lose that description together with its event time, and then nothing converts them. In that
// case, the columns of the input must stay the same. The result is always true for a step that
// queues records only while it reads a backlog, because package waiting checks and converts those
// records.
func readsWaitingRecords(p diff.Pair) bool {
	if !inspect.DescribesInput(p.Was) || inspect.DescribesInput(p.Is) || p.QueuesOnlyBacklog() {
		return true
	}
	o := p.Now.Graph().Operator(p.Is.Name)
	if o == nil || len(p.Was.Step.Inputs) != 1 {
		return false
	}

	columns, ok := keyed.NewReshaping(p.Was.Step.Inputs[0], keyed.ValuesOf(&o.In))
	return ok && !columns.Changes()
}

// continuesClocks reports whether no source of an operator jumps from Kafka timestamps to event
// time. A source does not jump if its clock can continue from the Kafka timestamps that it has
// reached; inspect.ContinuesFromKafkaTime has the conditions.
func continuesClocks(before, now *blueprint.Blueprint, operator string) bool {
	g := now.Graph()
	return g != nil && !slices.ContainsFunc(inspect.SourcesOf(now, operator), func(name string) bool {
		had, _ := before.HadEventTime(name)
		s := g.Source(name)
		// A source jumps if it gains event time and cannot go on from its Kafka timestamps.
		return s != nil && s.Time != nil && !had && !inspect.ContinuesFromKafkaTime(now, name)
	})
}
