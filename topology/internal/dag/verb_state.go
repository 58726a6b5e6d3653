package dag

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/verb"
)

// LayoutVerb is the verb whose state blueprints store as OperatorBlueprint.State, which every
// version of Weir reads.
const LayoutVerb = "aggregate"

// KindSeparator stands between a verb and its Compiled.StateKind in OperatorBlueprint.StateKind.
const KindSeparator = "/"

// InputArg is the entry of OperatorBlueprint.StateArgs that describes the operator's input.
const InputArg = "the input"

// SecondInputArg is inputArg for the second input.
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

// TablesOf returns the stages that store the tables that o reads, and what is done to their rows.
func (g *Graph) TablesOf(o *OperatorNode) (stages []string, does string) {
	var steps []string
	for _, name := range o.Inputs() {
		before := g.Operator(name)
		switch source := g.Source(name); {
		case source != nil && source.Rows != nil, before != nil && before.Out.Table && before.Rows != nil:
			stages, steps = append(stages, name+stepname.Rows), append(steps, "rows")
		case before != nil && before.Out.Table:
			further, did := g.TablesOf(before)
			stages, steps = append(stages, further...), append(steps, did+", then "+before.Does)
		}
	}
	return stages, strings.Join(steps, "; ")
}
