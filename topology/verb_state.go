package topology

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/args"
	"github.com/weirstream/weir/topology/internal/stage"
	"github.com/weirstream/weir/topology/verb"
)

// layoutVerb is the verb whose state blueprints store as OperatorBlueprint.State, which every
// version of Weir reads.
const layoutVerb = "aggregate"

// kindSeparator stands between a verb and its Compiled.StateKind in OperatorBlueprint.StateKind.
const kindSeparator = "/"

// inputArg is the entry of OperatorBlueprint.StateArgs that describes the operator's input.
const inputArg = "the input"

// secondInputArg is inputArg for the second input.
const secondInputArg = "the second input"

// storedState holds OperatorBlueprint.StateSpec and OperatorBlueprint.StateArgs.
type storedState struct {
	spec []byte
	args map[string]string
}

// describeState checks the state of the operator and prepares its part of the blueprint.
func (v *verbCompilation) describeState() (err error) {
	node, state := v.node, v.node.compiled.State
	node.tables = state.Tables()
	if err := verb.CheckTables(node.tables); err != nil {
		return err
	}
	if layout, ok := state.(*aggregate.Layout); ok && node.Verb == layoutVerb {
		node.State = layout
		return nil
	}
	if node.stored.spec, err = json.Marshal(state); err != nil {
		return err
	}
	decoded, err := decodeState(v.definition, node.compiled.StateKind, node.stored.spec)
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(decoded, state) {
		return fmt.Errorf("its State %#v reads back from JSON as %#v, expected a pointer to a struct with exported fields", state, decoded)
	}
	node.stored.args = map[string]string{}
	args.Fixed(node.stored.args, "", v.args, v.definition.Properties())
	if !node.compiled.OnlyExpressions {
		node.stored.args[inputArg] = node.In.String()
	}
	if _, does := v.graph.tablesOf(node); does != "" {
		node.stored.args[tableArg] = does
	}
	return nil
}

func decodeState(v *verb.Verb, kind string, spec []byte) (verb.State, error) {
	newState := v.NewState
	if kind != "" {
		newState = v.StateKinds[kind]
	}
	if newState == nil {
		return nil, errors.New("it has state but no NewState function")
	}
	state, d := newState(), json.NewDecoder(bytes.NewReader(spec))
	d.DisallowUnknownFields()
	return state, d.Decode(state)
}

// HasState reports whether the operator has keyed state.
func (o *OperatorBlueprint) HasState() bool { return o.State != nil || o.StateKind != "" }

// stateVerb returns the verb that the operator's state belongs to.
func (o *OperatorBlueprint) stateVerb() string {
	if o.State != nil {
		return layoutVerb
	}
	return o.StateKind
}

// UnknownVerbError means that stored state belongs to a verb that this binary does not have.
type UnknownVerbError struct {
	Operator, Verb string
}

// Error names the verb and the fix.
func (e *UnknownVerbError) Error() string {
	return fmt.Sprintf("operator %s has state of the verb %s, which this binary does not have; use a binary that includes that verb",
		e.Operator, e.Verb)
}

// StoredState returns the description of a stored operator's state, or nil if it has none. It fails
// with *UnknownVerbError if g was compiled without the operator's verb.
func (g *Graph) StoredState(stored *OperatorBlueprint) (verb.State, error) {
	return g.verbs.state(stored)
}

func (r *Registry) state(o *OperatorBlueprint) (verb.State, error) {
	if o.State != nil {
		return o.State, nil
	}
	if o.StateKind == "" {
		return nil, nil
	}
	name, kind, _ := strings.Cut(o.StateKind, kindSeparator)
	v := r.find(name)
	if stage.IsKind(o.StateKind) {
		v = &verb.Verb{Property: verb.Property{Name: o.StateKind}, NewState: func() verb.State { return new(stage.State) }}
	}
	if v == nil {
		return nil, &UnknownVerbError{Operator: o.Name, Verb: o.StateKind}
	}
	state, err := decodeState(v, kind, o.StateSpec)
	if err != nil {
		return nil, fmt.Errorf("operator %s has state of another version of the verb %s: %w", o.Name, v.Name, err)
	}
	return state, nil
}

// compareStates returns the state of is, and what becomes of the state of was. Every difference is
// a refusal unless the verb accepts it.
func (r *Registry) compareStates(was, is *OperatorBlueprint) (verb.State, verb.Comparison) {
	stored, err := r.state(was)
	state, isErr := r.state(is)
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
	case was.stateVerb() != is.stateVerb():
		c.Refusal = fmt.Sprintf("its state belongs to the verb %s, and its verb is now %s", was.stateVerb(), is.stateVerb())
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
	for _, path := range sortedKeys(all) {
		if before, now := show(was, path), show(is, path); before != now && !sameDurations(was[path], is[path]) {
			changes = append(changes, fmt.Sprintf("%s was %s and is now %s", path, before, now))
		}
	}
	return strings.Join(changes, ", ")
}

// sameDurations reports whether two arguments are equal durations, or lists of them, such as 1m and 60s.
func sameDurations(was, is string) bool {
	return slices.EqualFunc(strings.Split(was, ", "), strings.Split(is, ", "), func(a, b string) bool {
		before, badBefore := duration.Parse(a)
		now, badNow := duration.Parse(b)
		return badBefore == nil && badNow == nil && before == now
	})
}
