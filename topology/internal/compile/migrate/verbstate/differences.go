package verbstate

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/verb"
)

// This file words the refusal for state that does not fit. The plain form is:
//
//	top.n was "3" and is now "5"
//
// Some arguments are long generated texts, such as the list of all input columns. For those, the
// message names only the part that differs.

// changedArguments describes how the arguments that the state depends on differ from stored ones.
// It returns "" if they do not.
func changedArguments(p diff.Pair, stored map[string]string) string {
	were, are := maps.Clone(stored), maps.Clone(p.Is.StateArgs)
	var changes []string
	for _, path := range dag.SortedKeys(are) {
		if were[path] == are[path] {
			continue
		}
		if text := changedArgument(p, path, were[path], are[path]); text != "" {
			changes = append(changes, text)
			delete(were, path)
			delete(are, path)
		}
	}

	if rest := changedArgs(were, are, p.Terms()); rest != "" {
		changes = slices.Insert(changes, 0, rest)
	}
	return strings.Join(changes, "; ")
}

// changedArgument describes a change of the input columns, of the stateless steps between a stored
// table and this step (TableArg), or of the order of a top. It returns "" if it has no better words
// than the plain form.
func changedArgument(p diff.Pair, path, was, is string) string {
	stored, current := p.Was.Step.Inputs, p.Is.Step.Inputs
	switch side := slices.Index(inspect.InputArgs[:], path); {
	case side >= 0 && side < min(len(stored), len(current)):
		return stored[side].ChangedColumns(current[side], p.Terms())
	case path == dag.TableArg:
		return changedTableSteps(p)
	case path == rankOrderArg:
		return changedRankOrder(p, was, is)
	}
	return ""
}

// changedTableSteps describes the changed formulas (column expressions and conditions) in the
// stateless steps between the step and the stored tables that it reads. It returns "" if there are
// none.
func changedTableSteps(p diff.Pair) string {
	did, does := tableFormulas(p.Before, p.Was), tableFormulas(p.Now, p.Is)
	removed, added := notAmong(did, does), notAmong(does, did)
	switch {
	case removed+added == "":
		return ""
	case removed == "":
		return "its input is now also computed with " + added
	case added == "":
		return "its input is no longer computed with " + removed
	}
	return "its input is now computed with " + added + " in place of " + removed
}

// tableFormulas returns the columns and the conditions between o and its stored tables.
func tableFormulas(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) (formulas []steps.Value) {
	for _, input := range o.From {
		_, path := inspect.TablePath(b, input)
		for _, earlier := range slices.Backward(path) {
			formulas = append(formulas, earlier.Step.Columns...)
			formulas = append(formulas, earlier.Step.Own())
		}
	}
	return formulas
}

// notAmong lists the texts of the formulas that others lack. An "and" between them would read as
// part of a condition.
func notAmong(formulas, others []steps.Value) string {
	var texts []string
	for _, v := range formulas {
		if v.Text != "" && !slices.ContainsFunc(others, v.Means) {
			texts = dag.AppendNew(texts, v.Text)
		}
	}
	return strings.Join(texts, ", ")
}

// changedArgs describes the differences between two sets of arguments in the plain form, or returns
// "". terms gives each option the name that the user knows, which differs for a SQL script.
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

// membersOf returns the values in the JSON of a state, by their paths. {"window":{"size":5}} gives
// "5" under window.size.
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
	text, _ := json.Marshal(state) // cannot fail: checkpoints store every state description as JSON
	add("", text)
	return members
}

// rankOrderArg is the argument with the order of a top.
const rankOrderArg = "top.by"

// offsetTerm matches the tie-breaker that the compiler appends to an ORDER BY.
var offsetTerm = regexp.MustCompile(`, METADATA\('offset'\)::BIGINT( desc)?$`)

// changedRankOrder describes how the order of a top (top.by) has changed, in the words of the SQL
// script. The parameters was and is hold the stored and the new order as generated SQL. The result
// is "" if only the tie-breaker differs.
func changedRankOrder(p diff.Pair, was, is string) string {
	// Message rewrites generated SQL for the user. It drops the types of fields, unless two
	// expressions in its text would then look equal. Both orders go through one call, so that a
	// changed type stays visible.
	const separator = "\x00"
	words := steps.NewWording(slices.Concat(inspect.StepsUpTo(p.Now, p.Is.Name), inspect.StepsUpTo(p.Before, p.Was.Name)))
	both := words.Message(was + separator + is)
	was, is, _ = strings.Cut(both, separator)
	// The generated texts differ, but read the same in the words of the script.
	if was == is {
		return "a column of " + p.Terms().Option(rankOrderArg) + " is stored in another way, " +
			"because it has joined or left the selected columns, or has another type"
	}

	were := map[string]string{rankOrderArg: offsetTerm.ReplaceAllString(was, "")}
	are := map[string]string{rankOrderArg: offsetTerm.ReplaceAllString(is, "")}
	return changedArgs(were, are, p.Terms())
}
