package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/compile/released"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A step gains or loses event time with its source, or with the order of a join before it. Its entries
// mean the same either way. Without event time, it releases the records that have waited in it.

// matchEventTime accepts that the input has gained or lost event time, if the entries stay valid.
func (s *stateChange) matchEventTime(before, now *blueprint.Blueprint) {
	s.markFormerClock()
	restarted := s.restartTTL()
	stored, wasNeutral := s.stored.(dag.TimeNeutral)
	state, isNeutral := s.state.(dag.TimeNeutral)
	if !wasNeutral || !isNeutral || stored.HasEventTime() == state.HasEventTime() {
		return
	}

	expires := hasTTL(now, s.was) && !s.endsTTL() && !s.endsJoinTTL()
	losesTimes := stored.HasEventTime() && !carriesEventTimes(now, s.is.From)
	sameClock := losesTimes && (restarted || s.staysOnKafkaTime() || s.keepsClocks())
	if losesTimes && s.needsEventTimes(expires, sameClock) {
		return
	}
	continuous := sameClock || state.HasEventTime() && continuesClocks(before, now, s.is.Name)
	if !continuous && comparesTimes(now, s.is) {
		return
	}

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

// matchDescribedInput allows for verbs that describe their input only with event time, because only
// then can they buffer it.
func (s *stateChange) matchDescribedInput() {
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

// needsEventTimes reports whether the entries are unusable once the input carries no event times.
// Kafka timestamps may be far ahead of the stored times, and would end each TTL at once.
func (s *stateChange) needsEventTimes(expires, sameClock bool) bool {
	usesTimes := expires || !s.ignoresClock()
	mayWait := expires || !s.was.Step.Arrival
	return usesTimes && !sameClock || mayWait && !s.readsWaitingRecords()
}

// ignoresClock reports whether only a TTL would compare the stored times of a step with new ones.
// The table of an operator's results follows that operator.
func (p operatorPair) ignoresClock() bool {
	o := p.was
	if o.Step.Arrival || o.Step.OnlySelects() {
		return true
	}
	if owner := p.before.Operator(stepname.Owner(o.Name)); owner != nil && o.StateKind == stage.Rows {
		o = owner
	}

	state, _ := blueprint.StateOf(blueprint.VerbsOf(p.now), o) // Compare reports the error
	timeless, ok := state.(interface{ IgnoresClock() bool })
	return ok && timeless.IgnoresClock()
}

// staysOnKafkaTime reports whether the step gets Kafka timestamps in both pipelines, so that its clock
// does not jump when it stops sorting.
func (p operatorPair) staysOnKafkaTime() bool {
	g := blueprint.GraphOf(p.now)
	hadOther := func(source string) bool {
		had, known := blueprint.HadEventTime(p.before, source)
		return (had || !known) && !blueprint.SortsByKafkaTime(p.before, source)
	}
	hasOther := func(source string) bool {
		s := g.Source(source)
		return s == nil || s.Extraction.Program != nil
	}

	return g != nil && !slices.ContainsFunc(sourcesOf(p.before, p.was.Name), hadOther) &&
		!slices.ContainsFunc(sourcesOf(p.now, p.is.Name), hasOther)
}

// readsWaitingRecords reports whether the records that wait in the step fit its new input. Nothing converts
// them for a verb that no longer describes that input.
func (p operatorPair) readsWaitingRecords() bool {
	if !describesInput(p.was) || describesInput(p.is) || p.queuesOnlyBacklog() {
		return true
	}
	o := blueprint.GraphOf(p.now).Operator(p.is.Name)
	if o == nil || len(p.was.Step.Inputs) != 1 {
		return false
	}

	columns, ok := keyed.NewReshaping(p.was.Step.Inputs[0], keyed.ValuesOf(&o.In))
	return ok && !columns.Changes()
}

// comparesTimes reports whether the results of o go wrong if the clock of its input jumps back.
func comparesTimes(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	state, _ := blueprint.StateOf(blueprint.VerbsOf(now), o) // Compare reports the error
	measuring, ok := state.(interface{ MeasuresTime() bool })
	return o.Step.ForgetsRepeats() || ok && measuring.MeasuresTime()
}

// handsOver reports whether the event time of a source can continue from its Kafka timestamps. That
// delays records, so the source must not serve a step for which they can be late.
func handsOver(now *blueprint.Blueprint, source string) bool {
	g := blueprint.GraphOf(now)
	if g == nil {
		return false
	}

	s := g.Source(source)
	return s != nil && s.Time != nil && s.Time.KeepsInvalid && g.LateFor(source) == nil
}

// continuesClocks reports whether no source of an operator jumps from Kafka timestamps to event time.
func continuesClocks(before, now *blueprint.Blueprint, operator string) bool {
	g := blueprint.GraphOf(now)
	return g != nil && !slices.ContainsFunc(sourcesOf(now, operator), func(name string) bool {
		had, _ := blueprint.HadEventTime(before, name)
		s := g.Source(name)
		return s != nil && s.Time != nil && !had && !handsOver(now, name)
	})
}

// retimedDestination returns the name under which in-flight records reach a step that has gained or
// lost event time. It returns stored if the step would sort or expire them by another clock, or needs a
// column that they lack.
func retimedDestination(p *physical.Plan, before, now *blueprint.Blueprint, stored string) string {
	d, ok := p.Destination(physical.RetimedPrefix + stored)
	if !ok {
		return stored
	}

	g, owner := blueprint.GraphOf(now), p.Steps[d.Target.Index].Owner
	if o := g.Operator(owner.Name); physical.AddedColumns(&d) != nil &&
		(o == nil || slices.ContainsFunc(physical.AddedColumns(&d), o.NeededColumns(verb.Left).Has)) {
		return stored
	}

	if !physical.GainsEventTime(&d) && misdatesTTL(before, now, owner.Name) {
		return stored
	}

	stream := g.Stream(owner.Name)
	sorts := owner.Kind != dag.SinkOwner && (stream.Pace.Fixed || stream.Demand.Order)
	if sorts && physical.GainsEventTime(&d) &&
		!slices.ContainsFunc(sourcesOf(now, owner.Name), func(s string) bool { return handsOver(now, s) }) {
		return stored
	}
	return d.Name
}

// carriesEventTimes reports whether the timestamps of streams are event times. That is also so behind
// a join on arrival, whose results have no order of time.
func carriesEventTimes(now *blueprint.Blueprint, streams []string) bool {
	g := blueprint.GraphOf(now)
	if g == nil {
		return false
	}

	untimed := func(o *blueprint.OperatorBlueprint) bool { return !g.Operator(o.Name).Out.Timed }
	return !slices.ContainsFunc(blueprint.Skipping(now, streams, untimed), func(name string) bool {
		source := g.Source(name)
		return source != nil && !source.Time.IsEventTime()
	})
}

// sequenceIsObsolete reports whether a stored step is a stage Sequence that can go. The stage stores
// only times, which keep a new row of a key behind the rows that still wait downstream.
func sequenceIsObsolete(stored *blueprint.OperatorBlueprint, before, now *blueprint.Blueprint) bool {
	g := blueprint.GraphOf(now)
	if g == nil || stored.StateKind != stage.Sequence {
		return false
	}

	owner := g.Operator(stepname.Owner(stored.Name))
	if owner == nil {
		return false
	}

	if owner.Rows == nil { // a removed table passes no row on
		isTable := func(o blueprint.OperatorBlueprint) bool { return o.Name == owner.Name+stepname.Rows }
		before = blueprint.Clone(before)
		before.Operators = slices.DeleteFunc(before.Operators, isTable)
	}

	onlyInOriginal := !stored.Copied && before.Operator(owner.Name).Copied
	return !owner.Out.Timed || onlyInOriginal && g.OnlySorted(owner.Name) || !waitsBehind(g.Verbs, before, owner.Name)
}

// waitsBehind reports whether results of an operator of b may wait for the watermark in any step.
func waitsBehind(verbs *dag.Registry, b *blueprint.Blueprint, operator string) bool {
	return slices.ContainsFunc(b.Operators, func(o blueprint.OperatorBlueprint) bool {
		waits := o.Copied || waitingIn(verbs, b, o.Name) != ordering.Never && !o.Step.Arrival
		return waits && blueprint.Reaches(b, operator, o.From)
	})
}

// RemovedArrivalSteps returns the stages Order of before that pass records on as they arrive, and that now
// lacks. Such a stage has entries only in a backlog, or just after it has stopped sorting.
func RemovedArrivalSteps(before, now *blueprint.Blueprint) (names []string) {
	before, now = released.WithSteps(before, now)
	for _, o := range before.Operators {
		if o.StateKind == stage.Order && o.Step.Arrival && now.Operator(o.Name) == nil {
			names = append(names, o.Name)
		}
	}
	return names
}
