package waiting

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/verb"
)

// An edit that moves a reader around an operator is sound only if no record waits in that operator;
// see rewired.go. The comparison cannot see whether one does, so it tells the restore to look.
//
// ../../doc.go defines "backfill" and "sorted copy".

// Each reader gets each waiting record once. With --drop-state, the user accepts that it does not.
const movedReaderGetsWaitingRecordsOnce decision.Rule = "MovedReaderGetsWaitingRecordsOnce"

// bypass describes the readers that an edit moves around one operator.
type bypass struct {
	// effects tells for each reader what would happen to it.
	effects []string
	// ofOperator is true if one of the readers is an operator, and not an output topic.
	ofOperator bool
}

// effect returns what would happen to the waiting records, or "" if no reader is moved.
func (b bypass) effect() string { return strings.Join(b.effects, ", and ") }

// findBypasses returns the bypass of each stored operator that has one.
func (r *planner) findBypasses() map[string]bypass {
	found := map[string]bypass{}
	add := func(operators []string, reader streamReader, effect string) {
		for _, name := range operators {
			b, subject := found[name], r.name(reader.name)
			if reader.topic != "" {
				subject = "the topic " + reader.topic
			}
			b.effects = append(b.effects, subject+effect)
			b.ofOperator = b.ofOperator || reader.topic == ""
			found[name] = b
		}
	}

	wiring := newRewiring(r.before, r.now, r.list)
	for _, reader := range wiring.readers(r.before, r.now) {
		if wiring.moved(reader) && !r.isRewritten(reader) {
			missed, repeated := wiring.crossed(reader)
			add(missed, reader, " would miss them")
			add(repeated, reader, " would repeat them")
		}
	}
	return found
}

// isRewritten reports whether a backfill replaces the rows of a topic, so that it lacks none. The
// records that a stream has written there are no rows, and a backfill would repeat them.
func (r *planner) isRewritten(reader streamReader) bool {
	work := r.list.Backfill()
	isStream := func(name string) bool {
		table, _ := inspect.TablePath(r.before, name)
		return table == ""
	}
	return reader.topic != "" && work != nil && !slices.ContainsFunc(reader.before, isStream) &&
		slices.ContainsFunc(work.Sinks, func(k backfill.Sink) bool { return k.Name == reader.name })
}

// guardMovedReaders makes the restore fail for a record that waits in a bypassed operator, in one of
// its stages or in its sorted copy.
func (r *planner) guardMovedReaders() {
	for i := range r.list {
		t := &r.list[i]
		b := r.bypasses[stepname.Owner(t.From)]
		if b.effects == nil || t.To == "" || t.Empty {
			continue
		}

		check := r.checkOf(t, b)
		switch {
		case check == nil:
		case slices.Contains(r.before.Dropping, stepname.Owner(t.To)):
			t.Lose(movedReaderGetsWaitingRecordsOnce, verb.Kept, "if records wait in it, %s", check.Effect)
		default:
			check.Converts = r.convertsValues(stepname.Owner(t.To))
			t.Do(check)
			t.Note("the start checks that no record waits in it, because " + check.Effect)
		}
	}
}

// convertsValues reports whether the edit converts, checks or renames stored values in a step of an
// operator.
func (r *planner) convertsValues(operator string) bool {
	ofField := func(c decision.Change) bool { return c.Field != "" && !c.Warning && c.Fate != verb.New }
	return slices.ContainsFunc(r.list, func(t decision.Transition) bool {
		return stepname.Owner(t.To) == operator &&
			(action.Has[action.CheckValues](t.Actions) || slices.ContainsFunc(t.Changes, ofField))
	})
}

// checkOf returns how the restore looks for waiting records in the stored step of t, or nil if it
// need not look.
func (r *planner) checkOf(t *decision.Transition, b bypass) *action.RefuseWaiting {
	was := r.before.Operator(t.From)
	if was == nil || !was.HasState() {
		return nil
	}
	check := &action.RefuseWaiting{Effect: b.effect(), InFlight: r.hasInFlight(t.From)}
	isStage := stepname.Owner(was.Name) != was.Name

	switch waiting := inspect.WaitingIn(r.graph.Verbs, r.before, t.From); {
	case strings.HasSuffix(t.From, stepname.Sorted):
		if !b.ofOperator { // only operators read a sorted copy
			return nil
		}
		check.Remedy = r.drainingRemedy(t)
	case waiting != ordering.Never:
		check.Remedy = r.drainingRemedy(t)
		// The rows of a table, and the state that is made from them, stay when their results are out.
		check.InState = waiting == ordering.Always && !isStage &&
			(len(was.Mirrors) == 0 || inspect.ClosesTime(r.now, was))
	// planRecords checks a backlog. Apart from that, only an operator holds records for a while, as a
	// lookup does until its table is loaded.
	case !check.InFlight && (isStage || r.queuesBacklog(t.From)):
		return nil
	}
	return check
}

// hasInFlight reports whether the checkpoint has records on their way to a stored step.
func (r *planner) hasInFlight(step string) bool {
	return slices.ContainsFunc(r.before.InFlightTo, func(destination string) bool {
		return physical.StepOf(destination) == step
	})
}

// drainingRemedy tells how the old pipeline gets the waiting records out of the operator of t. The
// option order: arrival helps only if it releases them from all steps of that operator.
func (r *planner) drainingRemedy(t *decision.Transition) string {
	owner := stepname.Owner(t.From)
	keepsRecords := func(o blueprint.OperatorBlueprint) bool {
		return stepname.Owner(o.Name) == owner &&
			(o.Copied || inspect.WaitingIn(r.graph.Verbs, r.before, o.Name) == ordering.Always)
	}

	const until = " until the waiting records are out and committed"
	switch {
	case r.now.Settings().FollowRenames: // a SQL script
		return "first pause the producers, and run the old script with 'weir.time.follow' = 'clock'" + until
	case !slices.ContainsFunc(r.before.Operators, keepsRecords):
		return "first run the old pipeline with order: arrival on " + owner + until
	}
	return "first pause the producers, and run the old pipeline with time.follow: clock" + until
}
