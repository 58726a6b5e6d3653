package match

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/released"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/verb"
)

// A description of state quotes expressions, as in sum(a+b). If the user reformats that to sum(a +
// b), the verb would see another accumulator. Each function match... here compares the parsed
// expressions in one part of a stored and a new step. If they are equal, it copies the new text
// into a clone of the stored plan.
//
// To quote an expression is to contain its text. Only the verb knows where its description does so,
// which is why matchQuotes asks it through the method Requote.

// Released converts a stored plan that may have an earlier version, so that Plans can read it.
func Released(stored, now *blueprint.Blueprint) released.Conversion {
	sameSteps := func(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) bool {
		return diff.NewPair(before, now, was, is).SameSteps()
	}
	return released.Convert(stored, now, sameSteps)
}

// Plans finds the stored step, key and expressions that correspond to each new one. Verbs compare
// the descriptions of their state by equality, so each stored part that matches gets the new
// description. Plans works on copies of both plans. The result has no transitions yet.
//
// The result has the stored plan twice. Stored has only the changes of spelling. Before also follows
// renamed columns into the arguments and keys of aggregates (accumulators.go). RespelledKeys turns
// on the rule SharedKeysHaveOneForm of package rules, because the bytes of a key may depend on the
// key form in one spelling and not in another.
func Plans(before, now *blueprint.Blueprint) *decision.Comparison {
	c := &decision.Comparison{Now: withFormerNames(before, now).Clone(), Stored: before.Clone()}
	keys := newKeyMatcher(before, c.Now)
	for _, p := range diff.PairsOf(c.Stored, c.Now) {
		keys.matchEventTime(c.Stored, p.Is)
		// The remaining passes concern descriptions of state, which both steps must have.
		if p.Was == nil || !p.Was.HasState() || !p.Is.HasState() {
			continue
		}
		c.RespelledKeys = keys.match(p) || c.RespelledKeys
		matchArguments(p)
		matchQuotes(p)
	}
	matchSinkKeys(c.Stored, c.Now)

	c.Before = matchAccumulators(c.Stored, c.Now)
	c.Pairs = diff.PairsOf(c.Before, c.Now)
	return c
}

// matchArguments gives each stored option that the state depends on (StateArgs) its new text, if
// both mean the same. The entry dag.TableArg is not an option. It describes the steps between the
// operator and the tables that it reads, so those steps are compared instead.
func matchArguments(p diff.Pair) {
	p.Was.StateArgs = maps.Clone(p.Was.StateArgs)
	for path := range p.Was.StateArgs {
		text, given := p.Is.StateArgs[path]
		option := p.Is.Step.Option(path)
		same := option.Values != nil && option.Same(p.Was.Step.Option(path))
		if given && (same || path == dag.TableArg && sameTableSteps(p)) {
			p.Was.StateArgs[path] = text
		}
	}
}

// sameTableSteps reports whether the same steps lie, in both plans, between each input of an
// operator and the stage Rows upstream that stores the input's table. Mirrors names the stages from
// whose tables the operator's state is made. An input without such a stage must have had none
// before. If no input leads back to one of the Mirrors, its steps cannot be compared, and the
// result is false.
func sameTableSteps(p diff.Pair) bool {
	unseen := slices.Clone(p.Is.Mirrors)
	same := slices.EqualFunc(p.Was.From, p.Is.From, func(was, is string) bool {
		former, did := inspect.TablePath(p.Before, was)
		table, does := inspect.TablePath(p.Now, is)
		if !slices.Contains(p.Is.Mirrors, table) {
			return !slices.Contains(p.Was.Mirrors, former)
		}
		unseen = slices.DeleteFunc(unseen, func(name string) bool { return name == table })
		return slices.Contains(p.Was.Mirrors, former) && slices.EqualFunc(did, does, diff.SameStep)
	})
	// unseen has the tables of the new step that no input has led back to.
	return same && len(unseen) == 0 && len(p.Was.Mirrors) == len(p.Is.Mirrors)
}

// matchQuotes gives equal expressions one spelling in the descriptions of the stored and the new
// state. It may change both: if the new state has a+b and then a + b, all become a+b. A state that
// is no quoter is left to differsOnlyInQuotes.
func matchQuotes(p diff.Pair) {
	// A running aggregate describes its state in State, and other verbs do in the JSON StateSpec.
	// Different verbs and equal JSON leave nothing to match.
	if p.Was.StateVerb() != p.Is.StateVerb() || p.Was.State == nil && bytes.Equal(p.Was.StateSpec, p.Is.StateSpec) {
		return
	}
	stored, state := quoterOf(p, p.Was), quoterOf(p, p.Is)
	if stored == nil || state == nil {
		if differsOnlyInQuotes(p) {
			p.Was.StateSpec = p.Is.StateSpec
		}
		return
	}

	// Each expression gets the first spelling that the new state has for it. Quoted finds the tree
	// for a text, and Means compares two expressions by their results.
	var spellings []steps.Value
	firstSpelling := func(v steps.Value) string {
		if i := slices.IndexFunc(spellings, v.Means); i >= 0 {
			return spellings[i].Text
		}
		spellings = append(spellings, v)
		return v.Text
	}
	chosen := map[string]string{}
	state.Requote(func(text string) string {
		chosen[text] = firstSpelling(p.Is.Step.Quoted(text))
		return chosen[text]
	})
	stored.Requote(func(text string) string { return cmp.Or(chosen[text], firstSpelling(p.Was.Step.Quoted(text))) })

	sameColumns := slices.EqualFunc(p.Was.Step.Columns, p.Is.Step.Columns, steps.Value.Same)
	if lister, ok := stored.(columnLister); ok && sameColumns {
		lister.ListColumnsAs(state)
	}
	p.Was.SetState(stored)
	p.Is.SetState(state)
}

// quoter is a verb.State whose description quotes expressions.
type quoter interface {
	verb.State
	// Requote replaces the text of each expression.
	Requote(replace func(text string) string)
}

// columnLister is a quoter that also has a text which lists the formulas of its columns. If the
// columns are unchanged, matchQuotes copies the new text into the stored state, so that a
// respelling does not count as an edit.
type columnLister interface {
	// ListColumnsAs takes that text from a state of the same verb.
	ListColumnsAs(other verb.State)
}

// quoterOf returns a copy of the state of o, or nil unless that is a quoter.
func quoterOf(p diff.Pair, o *blueprint.OperatorBlueprint) quoter {
	if o.State != nil {
		layout := *o.State
		layout.Fields = slices.Clone(layout.Fields)
		return &layout
	}
	state, _ := blueprint.StateOf(p.Now.Verbs(), o) // Compare reports the error
	q, _ := state.(quoter)
	return q
}

// differsOnlyInQuotes reports whether an added verb is unchanged, and describes its state as before
// except for the spelling of its expressions. It puts the stored spellings into the JSON of the new
// description (StateSpec), which must then equal the stored JSON.
func differsOnlyInQuotes(p diff.Pair) bool {
	if p.Is.Step.Kind != steps.Added || !diff.SameStep(p.Was, p.Is) {
		return false
	}
	quoted := func(v steps.Value) string {
		text, _ := json.Marshal(v.Text) // a string always marshals
		return string(text)
	}
	// spellings has pairs for a Replacer: the new text of each option value, and then its stored
	// text. The steps are the same, so their options correspond by index.
	var spellings []string
	for i, option := range p.Was.Step.Options {
		for j, v := range option.Values {
			spellings = append(spellings, quoted(p.Is.Step.Options[i].Values[j]), quoted(v))
		}
	}
	sameName := func(a, b verb.TableSpec) bool { return a.Name == b.Name }
	stored, errWas := blueprint.StateOf(p.Now.Verbs(), p.Was)
	state, errIs := blueprint.StateOf(p.Now.Verbs(), p.Is)
	return errWas == nil && errIs == nil && slices.EqualFunc(stored.Tables(), state.Tables(), sameName) &&
		strings.NewReplacer(spellings...).Replace(string(p.Is.StateSpec)) == string(p.Was.StateSpec)
}

// matchSinkKeys respells the key expression (TableKey) of each stored sink that writes a table. The
// spelling comes from a new sink with an equal key: the one with the same name, or else one with
// the same topic.
func matchSinkKeys(stored, now *blueprint.Blueprint) {
	for i, was := range stored.Sinks {
		for _, is := range now.Sinks {
			related := was.Name == is.Name || was.Topic == is.Topic
			if related && expression.SameSyntax(is.TableKey)(was.TableKey) {
				stored.Sinks[i].TableKey = is.TableKey
				if was.Name == is.Name {
					break
				}
			}
		}
	}
}
