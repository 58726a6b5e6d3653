package rules

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
)

// This file runs the rules, in four rounds: the verdict on the state and the key, the rules of
// OnStep, those of OnInputs, and the rule of join_has_the_pairs_it_needs.go.
//
// ../../doc.go defines "transition".

// OnStep has the rules that need only the two plans. Each exported method is a rule.
type OnStep struct{}

// OnInputs has the rules that concern the input of a step, and may need the verdicts on other
// steps. Each exported method is a rule. They run after the rules of OnStep have judged all steps.
type OnInputs struct {
	// list has the verdicts so far, and initial those before the first of these rules. A rule that
	// reads initial does not depend on which steps this round has already given up.
	// respelledKeys is true if the edit writes some key in another way, as value.shop for shop.
	// SharedKeysHaveOneForm applies only then.
	// paths is the cache of StoredRecordsKeepTheirMeaning.
	list, initial decision.List
	respelledKeys bool
	paths         recordPaths
}

// rule is a method of OnStep or OnInputs, with its name in reports and in ../testdata/rules.
type rule[Set any] struct {
	name decision.Rule
	// check returns why a step cannot continue with its state, or "". It may also add an action, a
	// note or a warning to t. It runs only for a step that still continues, so p.Was, the stored
	// step, is never nil.
	check func(set Set, p diff.Pair, t *decision.Transition) string
}

// These tables list the rules in the order in which they run. If an edit breaks several rules, the
// user sees the reason of the first.
var (
	stepRules = []rule[OnStep]{
		{"PrunedColumnsStayUnread", OnStep.PrunedColumnsStayUnread},
		{"SkippedRowsStayUnneeded", OnStep.SkippedRowsStayUnneeded},
		{"BypassedOperatorStaysBypassed", OnStep.BypassedOperatorStaysBypassed},
		{"StoredTimesKeepTheirForm", OnStep.StoredTimesKeepTheirForm},
		{"StoredRowsHaveTheirMetadata", OnStep.StoredRowsHaveTheirMetadata},
		{"StoredColumnsKeepTheirDecoding", OnStep.StoredColumnsKeepTheirDecoding},
		{"StoredRowsKeepTheirPrimaryKey", OnStep.StoredRowsKeepTheirPrimaryKey},
		{"StoredRowsWereNotRejected", OnStep.StoredRowsWereNotRejected},
		{"StoredRowsFitTheSchema", OnStep.StoredRowsFitTheSchema},
		{"StoredKeysFitTheSchema", OnStep.StoredKeysFitTheSchema},
	}
	inputRules = []rule[OnInputs]{
		{"SharedKeysHaveOneForm", OnInputs.SharedKeysHaveOneForm},
		{"ReaderKeepsItsTable", OnInputs.ReaderKeepsItsTable},
		{"ReaderKeepsItsSortOrder", OnInputs.ReaderKeepsItsSortOrder},
		{"ReaderRetractsWhatItGot", OnInputs.ReaderRetractsWhatItGot},
		{"WindowGainsNoRunningInput", OnInputs.WindowGainsNoRunningInput},
		{"WindowKeepsItsEventTime", OnInputs.WindowKeepsItsEventTime},
		{"StoredRecordsKeepTheirMeaning", OnInputs.StoredRecordsKeepTheirMeaning},
		{"RankedTableKeepsItsTop", OnInputs.RankedTableKeepsItsTop},
		{"FinalRowsArriveBeforeExpiryEnds", OnInputs.FinalRowsArriveBeforeExpiryEnds},
	}
)

// Apply gives each step of the new plan a transition, which tells whether its stored state fits.
// sameKeys reports whether the user has declared that an operator's new key yields the same keys.
func Apply(c *decision.Comparison, sameKeys func(operator string) bool) {
	for _, p := range c.Pairs {
		c.List = append(c.List, firstVerdict(p, sameKeys(stepname.Owner(p.Is.Name))))
	}
	enforce(c, stepRules, OnStep{})
	enforce(c, inputRules, OnInputs{
		list: c.List, initial: slices.Clone(c.List), respelledKeys: c.RespelledKeys,
		paths: newRecordPaths(c.Before, c.Now),
	})
	judgePairings(c)
}

// enforce gives up the state of each step at the first rule that returns a reason. If a rule only
// adds an entry to t.Changes, such as a warning, the step keeps its state, but the rule is still
// listed in t.History.Broken.
func enforce[Set any](c *decision.Comparison, rules []rule[Set], set Set) {
	for i, p := range c.Pairs {
		t := &c.List[i]
		for _, r := range rules {
			if !t.Continues() {
				break
			}

			reported := len(t.Changes)
			if reason := r.check(set, p, t); reason != "" {
				t.GiveUp(r.name, "%s", reason)
			} else if len(t.Changes) > reported {
				t.Break(r.name)
			}
		}
	}
}
