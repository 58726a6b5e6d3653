package migrate

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/blueprint"
	"github.com/weirstream/weir/topology/internal/dag"
	"github.com/weirstream/weir/topology/internal/described"
	"github.com/weirstream/weir/topology/verb"
)

// compareStates returns the state of is, and what becomes of the state of was. Every difference is
// a refusal unless the verb accepts it.
func compareStates(r *dag.Registry, was, is *blueprint.OperatorBlueprint) (verb.State, verb.Comparison) {
	stored, err := blueprint.StateOf(r, was)
	state, isErr := blueprint.StateOf(r, is)
	comparer, compares := state.(verb.Comparer)
	if c, ok := compareReordered(was, is, stored, state); ok {
		return state, c
	}
	var c verb.Comparison
	switch changed := changedArgs(was.StateArgs, is.StateArgs); {
	case err != nil:
		c.Refusal = err.Error()
	case isErr != nil:
		c.Refusal = isErr.Error()
	case was.StateVerb() != is.StateVerb():
		c.Refusal = fmt.Sprintf("its state belongs to the verb %s, and its verb is now %s", was.StateVerb(), is.StateVerb())
	case changed != "" && compares:
		if c.Refusal = comparer.Compare(stored).Refusal; c.Refusal != "" {
			c.Refusal += "; "
		}
		c.Refusal += changed
	case changed != "":
		c.Refusal = changed
	case compares:
		c = comparer.Compare(stored)
	case !reflect.DeepEqual(stored, state):
		c.Refusal = fmt.Sprintf("its state was described as %s and is now described as %s", was.StateSpec, is.StateSpec)
	}
	if i := slices.IndexFunc(c.Fields, needsMigration); i >= 0 && c.Migrate == nil && c.Refusal == "" {
		c.Refusal = fmt.Sprintf("%s: %s, and the verb has no migration for that", c.Fields[i].Field, c.Fields[i].Reason)
	}
	return state, c
}

func needsMigration(f verb.FieldChange) bool { return f.Fate != Kept && f.Fate != New }

// changedArgs describes the differences between two sets of arguments. It returns "" for none.
func changedArgs(was, is map[string]string) string {
	show := func(values map[string]string, path string) string {
		if text, ok := values[path]; ok {
			return fmt.Sprintf("%q", text)
		}
		return "absent"
	}
	all := map[string]string{}
	maps.Copy(all, was)
	maps.Copy(all, is)
	var changes []string
	for _, path := range dag.SortedKeys(all) {
		if before, now := show(was, path), show(is, path); before != now && !described.SameDurations(was[path], is[path]) {
			changes = append(changes, fmt.Sprintf("%s was %s and is now %s", path, before, now))
		}
	}
	return strings.Join(changes, ", ")
}
