package rules

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/verbstate"
	"github.com/weirstream/weir/topology/verb"
)

// This file gives each step its first verdict, which the other rules can overrule. For a count by
// shop:
//
//	no edit               kept
//	a sum is added        migrated
//	the key becomes city  incompatible
//	it becomes a filter   dropped
//
// Transition.Report records a change that loses nothing. Lose records a loss of state, for which the
// edit is refused unless the user gives --drop-state. Break only notes the name of a broken rule.
// Empty makes the restore discard the stored entries of the step, and KeyChanged tells the code that
// explains the loss that the key is its cause.

// The rules of the first verdict on a step.
const (
	// A step that has stored state still has state.
	statefulStepStaysStateful decision.Rule = "StatefulStepStaysStateful"
	// The verb can read or migrate the state; see package verbstate.
	verbAcceptsStoredState decision.Rule = "VerbAcceptsStoredState"
	// The verb keeps each stored field, and has a value for each field that it reads.
	storedFieldsContinue decision.Rule = "StoredFieldsContinue"
	// The aggregates of a row cover the same records.
	aggregatesCoverOnePeriod decision.Rule = "AggregatesCoverOnePeriod"
	// The key is computed as before, or is declared to give the same keys.
	keyStaysTheSame decision.Rule = "KeyStaysTheSame"
	// An unchanged key expression still gets the same values. A change of the input's format can
	// break this rule.
	keyReadsTheSameValues decision.Rule = "KeyReadsTheSameValues"
)

// firstVerdict compares the state and the key of a step with the stored ones.
func firstVerdict(p diff.Pair, declaredSameKeys bool) decision.Transition {
	was, is := p.Was, p.Is
	t := decision.Transition{To: is.Name}
	if was != nil {
		t.From = was.Name
	}

	switch {
	case was == nil && !is.HasState():
		t.Report(verb.New, "it has no state")
	case was == nil:
		t.Report(verb.New, "it starts with empty state")
	case !was.HasState() && !is.HasState():
		t.Report(verb.Kept, "it has no state")
	case !was.HasState():
		t.Report(verb.New, "it had no state and starts with empty state")
	case !is.HasState():
		t.Empty = true
		// If the stored state cannot be decoded, as when this binary lacks its verb, give that as
		// the reason.
		if _, err := blueprint.StateOf(p.Now.Verbs(), was); err != nil {
			t.Lose(statefulStepStaysStateful, verb.Dropped, "%v", err)
			break
		}
		t.Lose(statefulStepStaysStateful, verb.Dropped, "it had state keyed by %s and is now stateless", was.Key)
	default:
		compareState(p, &t, declaredSameKeys)
	}
	return t
}

// compareState compares two steps that both have state. If the verb refuses the stored state and
// the key has changed too, only the refusal is reported. With declaredSameKeys, the user vouches
// that the keys are the same, so their differences are ignored.
func compareState(p diff.Pair, t *decision.Transition, declaredSameKeys bool) {
	keys := diff.CompareKeys(p.Before, p.Now, p.Was, p.Is)
	switch c := verbstate.Compare(p); {
	case c.Refusal != "":
		t.Empty = true
		t.Lose(verbAcceptsStoredState, verb.Incompatible, "%s", c.Refusal)
	case keys.Differ && !declaredSameKeys:
		t.Empty, t.KeyChanged = true, true
		t.Lose(keyStaysTheSame, verb.Incompatible, "%s", changedKey(p))
	case keys.Reformatted != "" && !declaredSameKeys:
		t.Empty, t.KeyChanged = true, true
		t.Lose(keyReadsTheSameValues, verb.Incompatible, "its state is keyed by %s, and %s, which changes the keys",
			dag.KeyPhrase(p.Was.Key, p.Was.KeyMeans), keys.Reformatted)
	default:
		t.Actions, t.Migration = c.Actions(), c.AggregateMigration()
		describeContinued(t, c, keys)
	}
}

// describeContinued adds the changes of a step that continues with its state.
func describeContinued(t *decision.Transition, c *verbstate.Result, keys diff.KeyComparison) {
	was, is := c.Was, c.Is
	fate := verb.Kept
	var reasons []string
	if was.Name != is.Name {
		reasons = append(reasons, "it was renamed from "+c.Name(was.Name))
	}
	if keys.Differ {
		reasons = append(reasons, fmt.Sprintf("%s is declared to give the same keys as %s",
			dag.KeyPhrase(is.Key, is.KeyMeans), dag.KeyPhrase(was.Key, was.KeyMeans)))
	}
	if c.Migrate != nil {
		fate, reasons = verb.Migrated, append(reasons, "the state of each key is migrated")
	}

	// Remarked tells package explain that the reason says more than "its state is restored".
	t.History.Remarked = len(reasons)+len(c.Notes) > 0
	t.Report(fate, "%s", cmp.Or(strings.Join(append(reasons, c.Notes...), "; "), "its state is restored"))
	for _, f := range c.Fields {
		if c.MixesPeriods(f) {
			t.MixPeriods(aggregatesCoverOnePeriod, f.Field, f.Reason+"; "+f.Warning)
		} else {
			describeField(t, f)
		}
	}
	for _, warning := range c.Warnings {
		t.Warn("", fate, warning)
	}
}

// describeField adds the change of one field of the state, such as one accumulator. The rule
// storedFieldsContinue is broken if the field is lost, and also if the pipeline would read null for
// it from the stored state (f.Nulls).
func describeField(t *decision.Transition, f verb.FieldChange) {
	loses := verbstate.Loses(f)
	t.Changes = append(t.Changes, decision.Change{
		Operator: t.To, Field: f.Field, Fate: f.Fate, Reason: f.Reason, Loses: loses, Nulls: f.Nulls,
	})
	if loses || f.Nulls {
		t.Break(storedFieldsContinue)
	}
	if f.Warning != "" {
		t.Warn(f.Field, f.Fate, f.Warning)
	}
}
