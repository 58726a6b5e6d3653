package dag

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/weirstream/weir/topology/verb"
)

// LayoutVerb is the verb whose state blueprints store as OperatorBlueprint.State, which every
// version of Weir reads.
const LayoutVerb = "aggregate"

// KindSeparator stands between a verb and its Compiled.StateKind in OperatorBlueprint.StateKind.
const KindSeparator = "/"

// InputArg is the entry of OperatorBlueprint.StateArgs that describes the operator's input.
const InputArg = "the input"

// SecondInputArg is InputArg for the second input.
const SecondInputArg = "the second input"

// StoredState holds OperatorBlueprint.StateSpec and OperatorBlueprint.StateArgs.
type StoredState struct {
	Spec []byte
	Args map[string]string
}

// DecodeState reads the stored description of a verb's state. It refuses unknown fields.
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

// TableArg is the entry of OperatorBlueprint.StateArgs that tells what was done to the rows of the
// tables that the operator reads. An old row could not be taken back after a change of that.
const TableArg = "the table"

// Abridger is a verb.State with options that affect no stored value, in its operator or downstream.
type Abridger interface{ Undescribed(option string) bool }
