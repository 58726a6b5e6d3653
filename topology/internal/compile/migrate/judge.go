package migrate

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// judge decides for each step whether its stored state fits the new pipeline. The verb compares the
// state first. Any objection then overrules it.
func (c *comparison) judge() {
	for _, p := range c.pairs {
		keys := compareKeys(c.before, c.now, p.was, p.is)
		keys.declaredSame = c.sameKeys(stepname.Owner(p.is.Name))
		c.list = append(c.list, compareOperator(p, keys))
	}
	c.hear(prunedRecords, skippedRows, endedBypass, otherTimeForm, newMetadata, otherPrimaryKey, otherConversions)

	// These objections concern the input of a step, so they need the verdicts on the other steps.
	c.hear(c.otherKeyForm(), c.otherTable, c.otherCopy, c.inexactRetractions, c.reopenedTime(), otherEventTime,
		c.staleRecords(), c.droppedLists, waitingFinalRows)
	c.judgePairings()
}

// objection returns why a step cannot continue with its state, or "". It may add a check or a note to t.
type objection func(p operatorPair, t *Transition) string

// hear gives up the state of each step against which there is an objection. The order of the objections
// decides only which reason the user sees.
func (c *comparison) hear(objections ...objection) {
	for i, p := range c.pairs {
		t := &c.list[i]
		for _, object := range objections {
			if !t.continues {
				break
			}
			if reason := object(p, t); reason != "" {
				t.giveUp("%s", reason)
			}
		}
	}
}

// compareOperator returns the Transition of one operator.
func compareOperator(p operatorPair, keys keyComparison) Transition {
	was, is := p.was, p.is
	t := Transition{To: is.Name}
	if was != nil {
		t.From = was.Name
	}
	switch {
	case was == nil && !is.HasState():
		t.add("", verb.New, false, "it has no state")
	case was == nil:
		t.add("", verb.New, false, "it starts with empty state")
	case !was.HasState() && !is.HasState():
		t.add("", verb.Kept, false, "it has no state")
	case !was.HasState():
		t.add("", verb.New, false, "it had no state and starts with empty state")
	case !is.HasState():
		t.Empty = true
		if _, err := blueprint.StateOf(blueprint.VerbsOf(p.now), was); err != nil {
			t.add("", verb.Dropped, true, "%v", err)
			break
		}
		t.add("", verb.Dropped, true, "it had state keyed by %s and is now stateless", was.Key)
	default:
		t.compareState(compareStates(p), keys)
	}
	return t
}

// compareState compares two operators that both have state.
func (t *Transition) compareState(c *stateChange, keys keyComparison) {
	was := c.was
	switch {
	case c.Refusal != "":
		t.Empty = true
		t.add("", verb.Incompatible, true, "%s", c.Refusal)
	case keys.differ && !keys.declaredSame:
		t.Empty, t.KeyChanged = true, true
		t.add("", verb.Incompatible, true, "%s", c.changedKey())
	case keys.reformatted != "" && !keys.declaredSame:
		t.Empty, t.KeyChanged = true, true
		t.add("", verb.Incompatible, true, "its state is keyed by %s, and %s, which changes the keys",
			dag.KeyPhrase(was.Key, was.KeyMeans), keys.reformatted)
	default:
		t.continues, t.keyForm, t.tables, t.migrate = true, was.KeyForm, c.state.Tables(), c.Migrate
		t.inputs, t.resort, t.checks = c.inputs, c.resort, c.checks
		t.mayRefuse = c.MayRefuse
		t.describeContinued(c, keys)
		from, _ := c.stored.(*aggregate.Layout)
		to, _ := c.state.(*aggregate.Layout)
		if c.Migrate != nil && from != nil && to != nil {
			t.onlyFormDiffers = from.Form != to.Form && reflect.DeepEqual(withoutForm(was.State), withoutForm(to))
			t.Migration = func() *aggregate.Migration { return aggregate.NewMigration(from, to) }
		}
	}
}

// describeContinued adds the changes of an operator that continues with its state. The change of
// the operator itself comes first.
func (t *Transition) describeContinued(c *stateChange, keys keyComparison) {
	was, is := c.was, c.is
	fate := verb.Kept
	var reasons []string
	if was.Name != is.Name {
		reasons = append(reasons, "it was renamed from "+c.name(was.Name))
	}
	if keys.differ {
		reasons = append(reasons, fmt.Sprintf("%s is declared to give the same keys as %s",
			dag.KeyPhrase(is.Key, is.KeyMeans), dag.KeyPhrase(was.Key, was.KeyMeans)))
	}
	if c.Migrate != nil {
		fate, reasons = verb.Migrated, append(reasons, "the state of each key is migrated")
	}
	t.remarked = len(reasons)+len(c.Notes) > 0
	t.add("", fate, false, "%s", cmp.Or(strings.Join(append(reasons, c.Notes...), "; "), "its state is restored"))
	for _, f := range c.Fields {
		t.add(f.Field, f.Fate, f.Fate == verb.Dropped || f.Fate == verb.Incompatible, "%s", f.Reason)
		t.Changes[len(t.Changes)-1].Nulls = f.Nulls
		if f.Warning != "" {
			t.warn(f.Field, f.Fate, f.Warning)
		}
	}
	for _, warning := range c.Warnings {
		t.warn("", fate, warning)
	}
}
