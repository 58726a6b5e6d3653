package blueprint

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
)

// This file has small helpers for the operators of a blueprint. Unlike a graph, a blueprint is a
// flat list in topological order: a stage such as total.rows is an element of its own, and a join
// has its right side as the last name in From.

// stepsOf returns the expression trees of each operator of b, by name, for storing. It returns nil
// if an operator has no trees, or if they may be incomplete (Partial). That happens with a plan of
// version 0. Such a plan describes operators only in prose, from which not all trees can be parsed.
func stepsOf(b *Blueprint) map[string]*steps.Step {
	all := map[string]*steps.Step{}
	for _, o := range b.Operators {
		if o.Step == nil || o.Step.Partial {
			return nil
		}
		all[o.Name] = o.Step
	}
	return all
}

// decodedKeysOf describes, by source, how Kafka keys are decoded. It omits the keys that stay as
// they are.
func decodedKeysOf(g *dag.Graph) (keys map[string]string) {
	for i := range g.Sources {
		// Made maps a name to a text that describes how its value is computed. The Kafka key has an
		// entry only if it is decoded.
		if means := g.Sources[i].Shape.Made[dag.RecordKey]; means != "" {
			if keys == nil {
				keys = map[string]string{}
			}
			keys[g.Sources[i].Name] = means
		}
	}
	return keys
}

// DecodedKey describes how a source decodes its Kafka keys. It returns "" if they stay as they are.
func (b *Blueprint) DecodedKey(source string) string { return b.decodedKeys[source] }

// Clone returns a copy of b in which the fields of operators and sinks may be assigned.
func (b *Blueprint) Clone() *Blueprint {
	c := *b
	c.Operators, c.Sinks = slices.Clone(b.Operators), slices.Clone(b.Sinks)
	return &c
}

// Sides returns the inputs of o by side. The right one is nil unless o is a join, which is the only
// operator that stores dag.SecondInputArg.
func (o *OperatorBlueprint) Sides() [2][]string {
	if _, joins := o.StateArgs[dag.SecondInputArg]; !joins || len(o.From) < 2 {
		return [2][]string{o.From}
	}
	last := len(o.From) - 1
	return [2][]string{o.From[:last], o.From[last:]}
}

// InsertBeforeReaders adds an operator or a stage to b, and keeps the topological order. The stage
// total.rows goes before the first element that has total in From, or else to the end.
func (b *Blueprint) InsertBeforeReaders(added OperatorBlueprint) {
	owner := stepname.Owner(added.Name)
	at := slices.IndexFunc(b.Operators, func(o OperatorBlueprint) bool { return slices.Contains(o.From, owner) })
	if at < 0 {
		at = len(b.Operators)
	}
	b.Operators = slices.Insert(b.Operators, at, added)
}
