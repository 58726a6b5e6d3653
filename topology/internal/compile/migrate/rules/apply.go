package rules

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
)

// This file runs the rules, in four rounds: the verdict on the state and the key, the rules of
// OnStep, those of OnInputs, and the rule of join_has_the_pairs_it_needs.go. It finds the rules by
// reflection, so that a new rule is one new file, and the name of its method is the name in reports
// and in ../testdata/rules.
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

// checkFunc is the type of each rule. It returns why a step cannot continue with its state, or "".
// It may also add an action, a note or a warning to t. A rule runs only for a step that still
// continues, so p.Was, the stored step, is never nil. The tests fail for an exported method of
// another type.
type checkFunc = func(p diff.Pair, t *decision.Transition) string

// precedence decides which reason the user sees if an edit breaks several rules of one type. A rule
// needs no entry here: the others follow in alphabetical order.
var precedence = []decision.Rule{
	"PrunedColumnsStayUnread",
	"SkippedRowsStayUnneeded",
	"BypassedOperatorStaysBypassed",
	"StoredTimesKeepTheirForm",
	"StoredRowsHaveTheirMetadata",

	"SharedKeysHaveOneForm",
	"ReaderKeepsItsTable",
	"ReaderKeepsItsSortOrder",
	"ReaderRetractsWhatItGot",
	"WindowGainsNoRunningInput",
	"WindowKeepsItsEventTime",
	"StoredRecordsKeepTheirMeaning",
	"RankedTableKeepsItsTop",
}

// Apply gives each step of the new plan a transition, which tells whether its stored state fits.
// sameKeys reports whether the user has declared that an operator's new key yields the same keys.
func Apply(c *decision.Comparison, sameKeys func(operator string) bool) {
	for _, p := range c.Pairs {
		c.List = append(c.List, firstVerdict(p, sameKeys(stepname.Owner(p.Is.Name))))
	}
	enforce(c, rulesOf(OnStep{}))
	enforce(c, rulesOf(OnInputs{
		list: c.List, initial: slices.Clone(c.List), respelledKeys: c.RespelledKeys,
		paths: newRecordPaths(c.Before, c.Now),
	}))
	judgePairings(c)
}

// namedCheck is a rule with the name of its method.
type namedCheck struct {
	name  decision.Rule
	check checkFunc
}

// rulesOf returns the exported methods of set, in the order in which they apply.
func rulesOf(set any) (rules []namedCheck) {
	for method, value := range reflect.ValueOf(set).Methods() {
		if check, isRule := value.Interface().(checkFunc); isRule {
			rules = append(rules, namedCheck{decision.Rule(method.Name), check})
		}
	}
	slices.SortStableFunc(rules, func(a, b namedCheck) int { return cmp.Compare(a.rank(), b.rank()) })
	return rules
}

// rank returns the position of r in precedence. The rules without one share the last rank.
func (r namedCheck) rank() int {
	if i := slices.Index(precedence, r.name); i >= 0 {
		return i
	}
	return len(precedence)
}

// enforce gives up the state of each step at the first rule that returns a reason. If a rule only
// adds an entry to t.Changes, such as a warning, the step keeps its state, but the rule is still
// listed in t.History.Broken.
func enforce(c *decision.Comparison, rules []namedCheck) {
	for i, p := range c.Pairs {
		t := &c.List[i]
		for _, r := range rules {
			if !t.Continues() {
				break
			}

			reported := len(t.Changes)
			if reason := r.check(p, t); reason != "" {
				t.GiveUp(r.name, "%s", reason)
			} else if len(t.Changes) > reported {
				t.Break(r.name)
			}
		}
	}
}
