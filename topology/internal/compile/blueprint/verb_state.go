package blueprint

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A blueprint describes the state of an operator in one of two ways. A running aggregate has the
// field State, which plans of every version have. Each other verb with state and each stage has its
// name in StateKind, and its own JSON in StateSpec. These functions hide the difference. They deal
// only with descriptions, and never with stored entries.

// HasState reports whether the operator has keyed state.
func (o *OperatorBlueprint) HasState() bool { return o.State != nil || o.StateKind != "" }

// StateVerb returns the kind of the operator's state: "aggregate" for a running aggregate, and
// otherwise StateKind. That is the name of a stage or a verb, or has the form VERB/KIND.
func (o *OperatorBlueprint) StateVerb() string {
	if o.State != nil {
		return dag.LayoutVerb
	}
	return o.StateKind
}

// UnknownVerbError means that stored state belongs to a verb that this binary does not have.
type UnknownVerbError struct {
	Operator, Verb string
}

// Error names the verb and the fix.
func (e *UnknownVerbError) Error() string {
	return fmt.Sprintf("operator %s has state of the verb %s, which this binary does not have; "+
		"use a binary that includes that verb",
		e.Operator, e.Verb)
}

// StateOf decodes the state description of o with the verbs of r. It is nil if o has no state.
func StateOf(r *dag.Registry, o *OperatorBlueprint) (verb.State, error) {
	if o.State != nil {
		return o.State, nil
	}
	if o.StateKind == "" {
		return nil, nil
	}
	name, kind, _ := strings.Cut(o.StateKind, dag.KindSeparator)
	v := r.Find(name)
	// A stage is in no registry, so a stand-in verb decodes its state.
	if stage.IsKind(o.StateKind) {
		v = &verb.Verb{Property: verb.Property{Name: o.StateKind}, NewState: func() verb.State { return new(stage.State) }}
	}
	if v == nil {
		return nil, &UnknownVerbError{Operator: o.Name, Verb: o.StateKind}
	}
	state, err := dag.DecodeState(v, kind, o.StateSpec)
	if err != nil {
		return nil, fmt.Errorf("operator %s has state of another version of the verb %s: %w", o.Name, v.Name, err)
	}
	return state, nil
}

// SetState replaces the state description of o by an edited result of StateOf.
func (o *OperatorBlueprint) SetState(state verb.State) {
	if layout, ok := state.(*aggregate.Layout); ok && o.State != nil {
		o.State = layout
		return
	}
	o.StateSpec, _ = json.Marshal(state) // it was read from JSON
}

// Aggregates reports whether o is an aggregate of any kind, whose results summarize its input
// records and do not copy them.
func (o *OperatorBlueprint) Aggregates() bool {
	name, _, _ := strings.Cut(o.StateKind, "/")
	return o.State != nil || name == "aggregate"
}

// Accumulators returns the fields of an aggregate over a stream, such as n: count(). It returns nil
// for any other operator.
func (o *OperatorBlueprint) Accumulators() (fields accumulate.Fields) {
	// Mirrors names the tables from which the state is made, so an aggregate that has any does not
	// read a stream.
	if o == nil || !o.Aggregates() || len(o.Mirrors) > 0 {
		return nil
	}
	if o.State != nil {
		for _, f := range o.State.Fields {
			fields = append(fields, accumulate.Field(f))
		}
		return fields
	}

	// Other aggregates, such as windows, list their fields in their JSON.
	var spec struct{ Fields accumulate.Fields }
	_ = json.Unmarshal(o.StateSpec, &spec) // migrate.Compare refuses a description that it cannot read
	return spec.Fields
}
