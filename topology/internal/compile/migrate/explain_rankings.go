package migrate

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

const rankOrderArg = "top.by"

// offsetTerm matches the tie-breaker that the compiler appends to an ORDER BY.
var offsetTerm = regexp.MustCompile(`, METADATA\('offset'\)::BIGINT( desc)?$`)

// changedRankOrder describes two orders of a ranking in the words of the script. It returns "" if
// only the tie-breaker differs.
func (p operatorPair) changedRankOrder(was, is string) string {
	const separator = "\x00"
	words := steps.NewWording(slices.Concat(stepsUpTo(p.now, p.is.Name), stepsUpTo(p.before, p.was.Name)))
	both := words.Message(was + separator + is) // one message keeps the types that tell the two apart
	was, is, _ = strings.Cut(both, separator)
	if was == is {
		return "a column of " + p.terms().Option(rankOrderArg) + " is stored in another way, " +
			"because it has joined or left the selected columns, or has another type"
	}

	were := map[string]string{rankOrderArg: offsetTerm.ReplaceAllString(was, "")}
	are := map[string]string{rankOrderArg: offsetTerm.ReplaceAllString(is, "")}
	return changedArgs(were, are, p.terms())
}

// adviseFormerColumns names the changed columns of each refused ranking over a stream in a script.
// With SELECT *, they change although the text of the query does not.
func (c *comparison) adviseFormerColumns() {
	if !blueprint.SettingsOf(c.now).FollowRenames {
		return
	}

	for _, p := range c.pairs {
		t := transitionTo(c.list, p.is.Name)
		own := t.Changes[0]
		if !own.Loses || own.Collateral || t.KeyChanged || editsAsAggregate(p.is) {
			continue
		}

		stored := rankedColumns(p.was)
		changed := stored.ChangedColumnsIn(rankedColumns(p.is), p.terms())
		if changed == "" {
			continue
		}
		if !strings.Contains(own.Reason, changed) {
			t.note(changed)
		}

		t.note("a ranking stores every column that it selects, so keep the former columns and their types, " +
			"and list them in place of any *: " + strings.Join(columnNames(stored), ", "))
	}
}

// rankedColumns returns the columns that a ranking over a stream stores, without the generated ones.
// The result is empty for any other operator, and for nil.
func rankedColumns(o *blueprint.OperatorBlueprint) keyed.Values {
	if topOf(o) == nil || len(o.Mirrors) > 0 || len(o.Step.Inputs) == 0 {
		return keyed.Values{}
	}

	isGenerated := func(column [2]string) bool { return strings.Contains(column[0], "$") }
	return keyed.Values{Columns: slices.DeleteFunc(slices.Clone(o.Step.Inputs[0].Columns), isGenerated)}
}
