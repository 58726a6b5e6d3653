package migrate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/verb"
)

// changedKey describes two keys. It adds where their fields come from if only that tells them apart.
func (p operatorPair) changedKey() string {
	if owners := p.owners(); p.is != owners.is && topOf(owners.was) != nil && topOf(owners.is) != nil &&
		owners.was.KeyMeans != owners.is.KeyMeans {
		return owners.changedKey() // the keys of ranked rows begin with that of their list
	}

	stored, current := keyWithFormulas(p.before, p.was), keyWithFormulas(p.now, p.is)
	if key := p.keyInScript(); stored == current && key != "" {
		if columns := p.changedKeyColumns(); columns != "" {
			return fmt.Sprintf("its state is keyed by %s, but %s", key, columns)
		}
		return fmt.Sprintf("its key is now %s, and its stored keys were computed in another way", key)
	}
	if stored == current && !dag.IsName(stored) {
		if columns := p.changedKeyColumns(); columns != "" {
			return fmt.Sprintf("its state is keyed by %s, but %s", stored, columns)
		}
	}
	if stored == current || dag.IsName(stored) || dag.IsName(current) {
		stored, current = dag.KeyPhrase(stored, p.was.KeyMeans), dag.KeyPhrase(current, p.is.KeyMeans)
	}
	return fmt.Sprintf("its state is keyed by %s, but the key is now %s", stored, current)
}

// owners returns the operators that the two steps belong to. They are nil for the stages of a source.
func (p operatorPair) owners() operatorPair {
	p.was, p.is = p.before.Operator(stepname.Owner(p.was.Name)), p.now.Operator(stepname.Owner(p.is.Name))
	return p
}

// keyWithFormulas returns the key of o with the formula of each column that has no alias.
func keyWithFormulas(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) string {
	return steps.NewWording(stepsUpTo(b, o.Name)).Unnamed(o.Key)
}

// keyInScript returns the columns of the current key as a script names them, or "".
func (p operatorPair) keyInScript() string {
	g := blueprint.GraphOf(p.now)
	if g == nil {
		return ""
	}

	var names []string
	for _, c := range g.Names.Key(p.is.Name) {
		names = append(names, c.Name)
	}
	return strings.Join(names, ", ")
}

// changedKeyColumns describes the changed columns that the meaning of the key quotes, or returns "".
func (p operatorPair) changedKeyColumns() string {
	var changes []string
	blueprint.Skipping(p.now, p.is.From, func(is *blueprint.OperatorBlueprint) bool {
		was := cmp.Or(blueprint.Predecessor(p.before, is.Name, is.Previously), is)
		for _, c := range is.Step.Columns {
			former := was.Step.Column(c.Name)
			quoted := strings.Contains(p.is.KeyMeans, c.Text) && strings.Contains(p.was.KeyMeans, former.Text)
			if quoted && former.Text != "" && c.Text != "" && !former.Same(c) {
				column := namesOf(p.before, p.now).Terms(is.Name).Column(c.Name)
				changes = dag.AppendNew(changes, fmt.Sprintf("%s was %s and is now %s", column, former.Text, c.Text))
			}
		}
		return true
	})
	return strings.Join(changes, ", ")
}

// changedArguments describes how the arguments that the state depends on differ from stored ones. It
// returns "" if they do not.
func (p operatorPair) changedArguments(stored map[string]string) string {
	were, are := maps.Clone(stored), maps.Clone(p.is.StateArgs)
	var changes []string
	for _, path := range dag.SortedKeys(are) {
		if were[path] == are[path] {
			continue
		}
		if text := p.changedArgument(path, were[path], are[path]); text != "" {
			changes = append(changes, text)
			delete(were, path)
			delete(are, path)
		}
	}

	if rest := changedArgs(were, are, p.terms()); rest != "" {
		changes = slices.Insert(changes, 0, rest)
	}
	return strings.Join(changes, "; ")
}

// changedArgument describes the change of one argument. It returns "" if the two texts do that best.
func (p operatorPair) changedArgument(path, was, is string) string {
	stored, current := p.was.Step.Inputs, p.is.Step.Inputs
	switch side := slices.Index(inputArgs[:], path); {
	case side >= 0 && side < min(len(stored), len(current)):
		return stored[side].ChangedColumnsIn(current[side], p.terms())
	case path == dag.TableArg:
		return p.changedTableSteps()
	case path == rankOrderArg:
		return p.changedRankOrder(was, is)
	}
	return ""
}

// changedTableSteps describes the changed formulas between a reader and its tables, or returns "".
func (p operatorPair) changedTableSteps() string {
	did, does := tableFormulas(p.before, p.was), tableFormulas(p.now, p.is)
	removed, added := notAmong(did, does), notAmong(does, did)
	switch {
	case removed+added == "":
		return ""
	case removed == "":
		return "the steps before it now also have " + added
	case added == "":
		return "the steps before it no longer have " + removed
	}
	return "the steps before it now have " + added + " in place of " + removed
}

// tableFormulas returns the columns and the conditions between o and its stored tables.
func tableFormulas(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) (formulas []steps.Value) {
	for _, input := range o.From {
		_, path := tablePath(b, input)
		for _, earlier := range slices.Backward(path) {
			formulas = append(formulas, earlier.Step.Columns...)
			formulas = append(formulas, earlier.Step.Own())
		}
	}
	return formulas
}

// notAmong lists the texts of the formulas that others lack.
func notAmong(formulas, others []steps.Value) string {
	var texts []string
	for _, v := range formulas {
		if v.Text != "" && !slices.ContainsFunc(others, v.Means) {
			texts = dag.AppendNew(texts, v.Text)
		}
	}
	return strings.Join(texts, " and ")
}

// changedArgs describes the differences between two sets of arguments. It returns "" for none.
func changedArgs(was, is map[string]string, terms scriptnames.Terms) string {
	show := func(values map[string]string, path string) string {
		if text, ok := values[path]; ok {
			return `"` + text + `"`
		}
		return "absent"
	}
	all := map[string]string{}
	maps.Copy(all, was)
	maps.Copy(all, is)
	var changes []string
	for _, path := range dag.SortedKeys(all) {
		if before, now := show(was, path), show(is, path); before != now {
			changes = append(changes, fmt.Sprintf("%s was %s and is now %s", terms.Option(path), before, now))
		}
	}
	return strings.Join(changes, ", ")
}

// changedState names the members in which two descriptions of state differ.
func changedState(stored, state verb.State, terms scriptnames.Terms) string {
	return "its state has another layout: " + changedArgs(membersOf(stored), membersOf(state), terms)
}

// membersOf returns the values in the JSON of a state, by their paths.
func membersOf(state verb.State) map[string]string {
	members := map[string]string{}
	var add func(path string, text json.RawMessage)
	add = func(path string, text json.RawMessage) {
		var object map[string]json.RawMessage
		if json.Unmarshal(text, &object) != nil {
			members[path] = strings.ReplaceAll(string(text), `"`, "")
		}
		for name, member := range object {
			add(strings.TrimPrefix(path+"."+name, "."), member)
		}
	}
	text, _ := json.Marshal(state) // it was read from JSON
	add("", text)
	return members
}
