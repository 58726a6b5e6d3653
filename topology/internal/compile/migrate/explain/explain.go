package explain

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/migrate/match"
	"github.com/weirstream/weir/topology/internal/compile/migrate/recompute"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/verb"
)

// This is the last phase of a comparison. The functions guard... find edits that keep all state, and
// need consent nevertheless. The functions warnOf... report edits that are accepted but may surprise.
// The functions advise... tell how to avoid a loss of state. Each has its example in its own file.

// Changes adds warnings and remedies, and words each change for the user. blocked has the readers
// that no backfill can compute. The remedies go from the most specific to the most general.
//
// c.Now is the new plan. c.Before and c.Stored are two versions of the stored plan, of which only
// c.Before follows renamed columns. If the edit renames p to price, c.Stored has sum(p), and
// c.Before has sum(price).
//
// Changes also sets DroppedWith in each transition, to the former names that --drop-state accepts
// for the step.
func Changes(c *decision.Comparison, blocked recompute.Obstacles) {
	guardMixedPeriods(c.Before, c.Now, c.List)
	guardSkippedRecords(c.List)
	warnOfChangedInputs(c.Stored, c.Now, c.List)
	warnOfOtherTimestamps(c.Before, c.Now, c.List)
	warnOfBacklogs(c.Before, c.List)

	adviseFormerColumns(c)
	adviseLongTTL(c.Before, c.Now, c.List)
	adviseEventTime(c.Before, c.Now, c.List)
	adviseOwnInput(c.Now, c.List, blocked)

	for i := range c.List {
		word(c, &c.List[i])
		c.List[i].DroppedWith = releasedNames(c, &c.List[i])
	}
}

// word prepares the changes of t for display. It marks the step as unchanged or stateless where
// that applies. In the reasons, it replaces generated SQL by the SQL that the user would write, and
// removes match.TiedToName, an internal suffix on the arguments of some stored accumulators.
//
// The first change is that of the step itself, and the others concern its fields or are further
// warnings and losses. A Remarked step has more to report than "its state is restored", as after a
// rename. A field with a generated name gets the user's words in Column.
func word(c *decision.Comparison, t *decision.Transition) {
	was, is := c.Stored.Operator(t.From), c.Now.Operator(t.To)
	own := &t.Changes[0]
	own.Stateless = (was == nil || !was.HasState()) && (is == nil || !is.HasState())
	// A step is unchanged if it is in both plans, does the same, and has kept its state without a
	// remark. The earlier phases compare the key expression only for a step with state, so that of
	// a stateless step is compared here.
	own.Unchanged = own.Fate == verb.Kept && !t.History.Remarked && was != nil && is != nil && diff.SameStep(was, is) &&
		(is.HasState() || was.Step.Keys[verb.Left].Same(is.Step.Keys[verb.Left]))
	if own.Unchanged && len(t.Changes) == 1 {
		return
	}

	// A generated column may come from any step upstream, in either plan. Message replaces its name
	// by its expression.
	words := steps.NewWording(slices.Concat(inspect.StepsUpTo(c.Now, t.Name()), inspect.StepsUpTo(c.Stored, t.From)))
	words.Terms = diff.NamesOf(c.Before, c.Now).Terms(t.Name())
	for i := range t.Changes {
		change := &t.Changes[i]
		change.Reason = words.Message(strings.ReplaceAll(change.Reason, match.TiedToName, ""))
		if column := words.Message(change.Field); column != change.Field {
			change.Column = column
		}
	}
}
