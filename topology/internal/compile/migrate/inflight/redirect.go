package inflight

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// In-flight records must share the fate of their step's state. If a step gets a copy of another's
// state, it also needs a copy of the records on their way there. If a backfill computes a step from
// its table, the scan includes the changes in flight, and those must not count twice. Redirect
// edits the list of destinations accordingly. Some records must be neither delivered nor silently
// dropped. Their destination gets FormerPrefix, so that it matches no step of any plan, and the
// restore sees them as records without a destination.
//
// ../../doc.go defines "backfill", "sorted copy" and "lookup".

// Redirect returns the stored destinations of in-flight records after the actions of list. A
// destination gets FormerPrefix if its step cannot take the records and no backfill replaces them.
//
// The order matters. afterConversion gives the names by which the transitions know the stored
// steps. withSharers adds destinations that the later calls must see too. withSortedCopies comes
// last, because it renames the destinations of steps that gain or become a sorted copy.
func Redirect(list decision.List, destinations []string) []string {
	destinations = afterConversion(list, destinations)
	destinations = withSharers(list, destinations)
	destinations = afterBackfill(list, destinations)
	destinations = withoutDroppedStars(list, destinations)
	return withSortedCopies(list, destinations)
}

// afterConversion gives the destinations of an earlier plan version today's names. All transitions
// have the same Conversion.
func afterConversion(list decision.List, destinations []string) []string {
	if len(list) == 0 {
		return destinations
	}
	return diff.RenameAll(destinations, list[0].Checkpoint.Conversion.Destination)
}

// withSharers adds a destination for each operator that has shared the state of another, and now
// runs on its own. If b has shared a, the records for "operator a by shop" also go to "operator b
// by shop". The action ReadFrom of b names a. The rest of the destination stays: a prefix for
// pre-aggregated records (partials), and the description of the input (takes).
func withSharers(list decision.List, destinations []string) []string {
	all := slices.Clone(destinations)
	for _, name := range destinations {
		partials, described, _ := strings.Cut(name, physical.StepPrefix)
		for _, t := range list {
			shared := action.Get[action.ReadFrom](t.Actions).Step
			if takes, found := strings.CutPrefix(described, shared+" "); found && shared != "" {
				all = append(all, partials+physical.StepPrefix+t.From+" "+takes)
			}
		}
	}
	return all
}

// afterBackfill returns the stored destinations of in-flight records after the start of a backfill.
//
// A step is called computed if the backfill rebuilds its state. afterBackfill leaves out a computed
// step that reads only tables, because the scan includes the changes in flight. It also leaves out
// a lookup with the action Reenter, if Forward gives its records new keys (TakesInFlight).
//
// Two kinds get FormerPrefix, so that the restore neither uses their records nor silently drops
// them. One is any other computed lookup, whose records mix the stream with outdated rows. The
// other is a reader with RefuseInFlight, whose records the scan may lack.
func afterBackfill(list decision.List, destinations []string) (remaining []string) {
	for _, name := range destinations {
		i := slices.IndexFunc(list, func(t decision.Transition) bool {
			return (t.ComputedAs() != action.NotRecomputable || action.Has[*action.Reenter](t.Actions)) &&
				namesKeyedStep(name, t.From)
		})
		switch {
		case i < 0:
			remaining = append(remaining, name)
		// Forward takes these records, so their destination is left out. A computed step that
		// matches no case of this switch is left out too, because the scan replaces its records.
		case action.Get[*action.Reenter](list[i].Actions).TakesInFlight():
		case list[i].ComputedAs() == action.Lookup || action.Has[action.RefuseInFlight](list[i].Actions):
			remaining = append(remaining, FormerPrefix+name)
		}
	}
	return remaining
}

// withoutDroppedStars leaves out the steps of a star whose state is dropped. In a star, a row of
// the left table (a fact) sends a question to each joined table, and waits for the answers. The
// records in flight are such questions and answers. Without the stored state, a fact would wait
// forever for the rest of them. This concerns only a step that starts empty in the new pipeline.
// A removed step, whose To is "", keeps its destination.
func withoutDroppedStars(list decision.List, destinations []string) []string {
	return slices.DeleteFunc(destinations, func(name string) bool {
		return slices.ContainsFunc(list, func(t decision.Transition) bool {
			return t.Empty && t.To != "" && namesKeyedStep(name, t.From) && t.Checkpoint.Plan.StarOf(t.From) != nil
		})
	})
}

// namesKeyedStep reports whether a destination begins with "operator STEP by ".
func namesKeyedStep(destination, step string) bool {
	return strings.HasPrefix(destination, physical.StepPrefix+step+" by ")
}

// withSortedCopies returns the stored destinations of in-flight records after steps have gained or
// lost their sorted copies. The records go where the state goes. With GainsCopy, both steps get
// them. With LosesCopy, those of the copy are dropped. With BecomesCopy, those of the copy replace
// those of the original.
func withSortedCopies(list decision.List, destinations []string) (now []string) {
	for _, name := range destinations {
		described, isStep := strings.CutPrefix(name, physical.StepPrefix)
		step, _, _ := strings.Cut(described, " ")
		original, isCopy := strings.CutSuffix(step, stepname.Sorted)
		renamed := func(to string) string { return physical.StepPrefix + to + described[len(step):] }

		switch how := copyingOfOwner(list, step); {
		// The destination is no step, its step is unaffected, or it is the original that remains. A
		// destination that matches no case is dropped.
		case !isStep || how == diff.SameCopying, how == diff.LosesCopy && !isCopy:
			now = append(now, name)
		case how == diff.GainsCopy:
			now = append(now, name, renamed(step+stepname.Sorted))
		case how == diff.BecomesCopy && isCopy:
			now = append(now, renamed(original))
		}
	}
	return now
}

// copyingOfOwner returns what becomes of the sorted copy of the operator of a stored step.
func copyingOfOwner(list decision.List, step string) diff.Copying {
	for _, t := range list {
		how := action.Get[action.FollowSortedCopy](t.Actions).How
		if how != diff.SameCopying && stepname.Owner(t.From) == stepname.Owner(step) {
			return how
		}
	}
	return diff.SameCopying
}
