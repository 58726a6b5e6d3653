package migrate

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// endsTTL reports whether the edit removes the TTL of an aggregate or a top that can continue without.
func (p operatorPair) endsTTL() bool {
	return hasTTL(p.now, p.was) && rowHolderOf(p.now, p.is) != nil && !keysExpire(p.is)
}

// endsJoinTTL reports whether the edit removes the TTL of a join, which then compares no stored time.
// The join itself refuses that if its results are a table.
func (s *stateChange) endsJoinTTL() bool {
	_, isJoin := s.state.(interface{ RedatesWaitingRecords() })
	return isJoin && !hasTTL(s.now, s.is) && s.readsWaitingRecords()
}

// endsFinalRows reports whether the step is the table of such an operator, and only sinks have kept its
// expired rows. A reader with state would lose them in its next backfill.
func (p operatorPair) endsFinalRows() bool {
	keepsExpired := func(o blueprint.OperatorBlueprint) bool { return slices.Contains(o.Mirrors, p.was.Name) }
	return p.was.StateKind == stage.Rows && !p.was.Copied && p.owners().endsTTL() &&
		!slices.ContainsFunc(p.before.Operators, keepsExpired)
}

// endFinalRows accepts that the rows of such a table no longer become final.
func (s *stateChange) endFinalRows() {
	if stored, ok := s.stored.(*stage.State); ok && s.endsFinalRows() {
		stored.Final = false
	}
}

// waitingFinalRows keeps such a table from taking a restored record with stage.Forget for a tombstone.
func waitingFinalRows(p operatorPair, t *Transition) string {
	if !p.endsFinalRows() || !stageStateOf(p.was).Final {
		return ""
	}
	if p.before.InFlight && ranksSeveral(p.before, p.was.Name) {
		return "final rows may be in flight to it; " + needsStop
	}
	t.inherited = append(t.inherited, &waitingRecords{step: cmp.Or(p.was.SameAs, p.was.Name), obstacle: lacksTTL})
	return ""
}

const lacksTTL = "the new pipeline lacks that TTL"

// adviseLongTTL sets Transition.Remedy for the state that a job loses because a TTL is gone. The
// author of a script knows its tables, and not the names of its steps.
func adviseLongTTL(before, now *blueprint.Blueprint, list []Transition) {
	if blueprint.GraphOf(now) == nil {
		return
	}

	for _, cause := range list {
		topic := topicWithoutTTL(before, now, &cause)
		if topic == "" {
			continue
		}

		for i := range list {
			t := &list[i]
			if len(t.Losses()) > 0 && blueprint.Reaches(before, cause.From, []string{stepname.Owner(t.Name())}) {
				t.Remedy = "keep the state with the TTL '36500 d' for the query that writes to " + topic +
					", in SET 'table.exec.state.ttl' or in its STATE_TTL hint (in a pipeline file, ttl: 36500d)"
			}
		}
	}
}

// topicWithoutTTL returns a topic that the stored operator of t has written with a TTL, and that is
// now written without that TTL. It returns "" if there is none.
func topicWithoutTTL(before, now *blueprint.Blueprint, t *Transition) string {
	if !hasTTL(now, before.Operator(t.From)) || hasTTL(now, now.Operator(t.To)) {
		return ""
	}

	for _, sink := range now.Sinks {
		replaces := func(o blueprint.OperatorBlueprint) bool {
			return before.Operator(o.Name) == nil && hasTTL(now, &o) && blueprint.Reaches(now, o.Name, sink.From)
		}
		wrote := blueprint.Reaches(before, t.From, writtenTo(before, sink.Topic))
		if wrote && !slices.ContainsFunc(now.Operators, replaces) {
			return sink.Topic
		}
	}
	return ""
}

// hasTTL reports whether the state of o describes a TTL. o may be nil.
func hasTTL(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	if o == nil {
		return false
	}

	state, _ := blueprint.StateOf(blueprint.VerbsOf(now), o) // Compare reports the error
	expiring, ok := state.(interface{ HasTTL() bool })
	return ok && expiring.HasTTL()
}
