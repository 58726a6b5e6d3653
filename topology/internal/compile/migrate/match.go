package migrate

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
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/verb"
)

// operatorPair is a step of the new pipeline, and the stored step that it continues. was may be nil.
type operatorPair struct {
	before, now *blueprint.Blueprint
	was, is     *blueprint.OperatorBlueprint
}

func pairsOf(before, now *blueprint.Blueprint) (pairs []operatorPair) {
	for i := range now.Operators {
		is := &now.Operators[i]
		pairs = append(pairs, operatorPair{before, now, blueprint.Predecessor(before, is.Name, is.Previously), is})
	}
	return pairs
}

// match finds the stored step, key and expressions that correspond to each new one. Verbs compare the
// descriptions of their state by equality, so each stored part that matches gets the new description.
func (c *comparison) match() {
	c.now = blueprint.Clone(withFormerNames(c.before, c.now))
	c.stored = blueprint.Clone(c.before)
	keys := newKeyMatcher(c.before, c.now)
	for _, p := range pairsOf(c.stored, c.now) {
		keys.matchEventTime(c.stored, p.is)
		if p.was == nil || !p.was.HasState() || !p.is.HasState() {
			continue
		}
		c.respelledKeys = keys.match(p) || c.respelledKeys
		p.matchArguments()
		p.matchQuotes()
	}
	matchSinkKeys(c.stored, c.now)

	c.before = matchAccumulators(c.stored, c.now)
	c.pairs = pairsOf(c.before, c.now)
}

// matchArguments matches the arguments that the state depends on.
func (p operatorPair) matchArguments() {
	p.was.StateArgs = maps.Clone(p.was.StateArgs)
	for path := range p.was.StateArgs {
		text, given := p.is.StateArgs[path]
		option := p.is.Step.Option(path)
		same := option.Values != nil && option.Same(p.was.Step.Option(path))
		if given && (same || path == dag.TableArg && p.sameTableSteps()) {
			p.was.StateArgs[path] = text
		}
	}
}

// sameTableSteps reports whether the same steps lie between each input and its stored table.
func (p operatorPair) sameTableSteps() bool {
	unseen := slices.Clone(p.is.Mirrors)
	same := slices.EqualFunc(p.was.From, p.is.From, func(was, is string) bool {
		former, did := tablePath(p.before, was)
		table, does := tablePath(p.now, is)
		if !slices.Contains(p.is.Mirrors, table) {
			return !slices.Contains(p.was.Mirrors, former)
		}
		unseen = slices.DeleteFunc(unseen, func(name string) bool { return name == table })
		return slices.Contains(p.was.Mirrors, former) && slices.EqualFunc(did, does, sameStep)
	})
	return same && len(unseen) == 0 && len(p.was.Mirrors) == len(p.is.Mirrors)
}

func sameStep(a, b *blueprint.OperatorBlueprint) bool { return a.Step.Same(b.Step) }

// matchQuotes matches the expressions in the description of the state.
func (p operatorPair) matchQuotes() {
	if p.was.StateVerb() != p.is.StateVerb() || p.was.State == nil && bytes.Equal(p.was.StateSpec, p.is.StateSpec) {
		return
	}
	stored, state := p.quoterOf(p.was), p.quoterOf(p.is)
	if stored == nil || state == nil {
		if p.differsOnlyInQuotes() {
			p.was.StateSpec = p.is.StateSpec
		}
		return
	}

	// Each expression gets the first spelling that the new state has for it.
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
		chosen[text] = firstSpelling(p.is.Step.Quoted(text))
		return chosen[text]
	})
	stored.Requote(func(text string) string { return cmp.Or(chosen[text], firstSpelling(p.was.Step.Quoted(text))) })

	sameColumns := slices.EqualFunc(p.was.Step.Columns, p.is.Step.Columns, steps.Value.Same)
	if lister, ok := stored.(columnLister); ok && sameColumns {
		lister.ListColumnsAs(state)
	}
	blueprint.SetState(p.was, stored)
	blueprint.SetState(p.is, state)
}

// quoter is a verb.State whose description quotes expressions.
type quoter interface {
	verb.State
	// Requote replaces the text of each expression.
	Requote(replace func(text string) string)
}

// columnLister is a quoter that also has a text which lists the formulas of its columns.
type columnLister interface {
	// ListColumnsAs takes that text from a state of the same verb.
	ListColumnsAs(other verb.State)
}

// quoterOf returns a copy of the state of o, or nil unless that is a quoter.
func (p operatorPair) quoterOf(o *blueprint.OperatorBlueprint) quoter {
	if o.State != nil {
		layout := *o.State
		layout.Fields = slices.Clone(layout.Fields)
		return &layout
	}
	state, _ := blueprint.StateOf(blueprint.VerbsOf(p.now), o) // judge reports the error
	q, _ := state.(quoter)
	return q
}

// differsOnlyInQuotes reports whether an added verb is unchanged, and describes its state as before
// except for the spelling of its expressions.
func (p operatorPair) differsOnlyInQuotes() bool {
	if p.is.Step.Kind != steps.Added || !sameStep(p.was, p.is) {
		return false
	}
	quoted := func(v steps.Value) string {
		text, _ := json.Marshal(v.Text) // a string always marshals
		return string(text)
	}
	var spellings []string
	for i, option := range p.was.Step.Options {
		for j, v := range option.Values {
			spellings = append(spellings, quoted(p.is.Step.Options[i].Values[j]), quoted(v))
		}
	}
	sameName := func(a, b verb.TableSpec) bool { return a.Name == b.Name }
	stored, errWas := blueprint.StateOf(blueprint.VerbsOf(p.now), p.was)
	state, errIs := blueprint.StateOf(blueprint.VerbsOf(p.now), p.is)
	return errWas == nil && errIs == nil && slices.EqualFunc(stored.Tables(), state.Tables(), sameName) &&
		strings.NewReplacer(spellings...).Replace(string(p.is.StateSpec)) == string(p.was.StateSpec)
}

// matchSinkKeys matches the keys of the sinks that write tables.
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
