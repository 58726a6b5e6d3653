package dag

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/weirstream/weir/topology/verb"
)

// A verb describes its state with a verb.State: a struct that tells the layout, and holds no data.
// A checkpoint stores that struct as JSON, together with the arguments on which the state depends,
// such as the size of a window. After an edit, package migrate compares both with the new ones. The
// constants here are part of that stored format.

// LayoutVerb is the one verb whose state has a field of its own in a blueprint,
// OperatorBlueprint.State, which every version of Weir reads. The state of other verbs is described
// by OperatorBlueprint.StateKind and StateSpec.
const LayoutVerb = "aggregate"

// KindSeparator stands between a verb and its Compiled.StateKind in OperatorBlueprint.StateKind.
const KindSeparator = "/"

// InputArg is the entry of OperatorBlueprint.StateArgs that describes the operator's input.
const InputArg = "the input"

// SecondInputArg is the entry that describes the right input of a join.
const SecondInputArg = "the second input"

// StoredState is the description of an operator's state for checkpoints. Spec is the JSON of its
// verb.State. Args has the arguments that must stay the same, by their paths.
type StoredState struct {
	Spec []byte
	Args map[string]string
}

// DecodeState reads the stored description of a verb's state. It refuses unknown fields. spec is
// that JSON. kind selects one of v.StateKinds, and is empty for the default type of the verb.
func DecodeState(v *verb.Verb, kind string, spec []byte) (verb.State, error) {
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

// TableArg is the entry of OperatorBlueprint.StateArgs that lists the steps, such as filters and
// maps, between a stored table and the operator that reads it. When a row changes, its old version
// passes through those steps again, so that the operator can retract it. If an edit changed the
// steps, the operator would retract something other than it had received.
const TableArg = "the table"

// Abridger is a verb.State with options that affect no stored value, in its operator or downstream.
// Undescribed reports true for those. The compiler tests each state for this interface, and leaves
// those options out of the operator's stored description, so that changing one is not taken for a
// change of the state.
type Abridger interface{ Undescribed(option string) bool }
