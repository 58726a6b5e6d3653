package inspect

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// These functions walk a blueprint, in which a step knows only the names of its inputs. Several
// skip the steps that do not matter for a question. In orders -> filter -> join, the filter changes
// no record, so BeforeSelections gives orders as the input of the join.
//
// ../../doc.go defines "sorted copy", "stage" and "blueprint".

// SourcesOf returns the sources whose records reach an operator.
func SourcesOf(b *blueprint.Blueprint, operator string) []string {
	return b.Skipping([]string{operator}, func(*blueprint.OperatorBlueprint) bool { return true })
}

// Readers returns the operators and the sinks that read a stream. It omits steps that are stages,
// such as total.order.
func Readers(b *blueprint.Blueprint, stream string) (
	operators []*blueprint.OperatorBlueprint, sinks []*blueprint.SinkBlueprint,
) {
	for i := range b.Operators {
		if o := &b.Operators[i]; slices.Contains(o.From, stream) && !stage.IsKind(o.StateKind) {
			operators = append(operators, o)
		}
	}
	for i := range b.Sinks {
		if slices.Contains(b.Sinks[i].From, stream) {
			sinks = append(sinks, &b.Sinks[i])
		}
	}
	return operators, sinks
}

// JoinSides returns the inputs of o by side. right is nil unless o is a join.
func JoinSides(o *blueprint.OperatorBlueprint) (left, right []string) {
	sides := o.Sides()
	return sides[verb.Left], sides[verb.Right]
}

// WrittenTo returns the streams that sinks write to a topic.
func WrittenTo(b *blueprint.Blueprint, topic string) (streams []string) {
	for _, s := range b.Sinks {
		if s.Topic == topic {
			streams = append(streams, s.From...)
		}
	}
	return streams
}

// SinksOfSameTopic returns the sink with the given name, and the others that may write one of its
// topics. b must have a graph and that sink.
func SinksOfSameTopic(b *blueprint.Blueprint, name string) (list []*dag.SinkNode) {
	sinks := b.Graph().Sinks
	own := &sinks[slices.IndexFunc(sinks, func(s dag.SinkNode) bool { return s.Name == name })]
	for i := range sinks {
		if own.SharesTopic(&sinks[i]) {
			list = append(list, &sinks[i])
		}
	}
	return list
}

// OnlySelects reports whether o only passes or drops records, as a filter does. If o is a branch,
// which is a named output of a verb such as route, the answer is that of the operator which the
// branch belongs to.
func OnlySelects(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	owner := b.Operator(stepname.Owner(o.Name))
	return owner != nil && owner.Step.OnlySelects()
}

// BeforeSelections replaces each stream that only selects records by the streams that it selects
// from.
func BeforeSelections(b *blueprint.Blueprint, streams []string) []string {
	return b.Skipping(streams, func(o *blueprint.OperatorBlueprint) bool { return OnlySelects(b, o) })
}

// SortsFor returns the only reader of o, if o does nothing but sort records by the key of that
// reader. Such a sorter is a filter that passes all records, with a stage Order. For any other o,
// the result is nil.
func SortsFor(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) *blueprint.OperatorBlueprint {
	if !o.Step.PassesAll() || b.Operator(o.Name+stepname.Order) == nil {
		return nil
	}

	operators, sinks := Readers(b, o.Name)
	if len(operators) != 1 || len(sinks) > 0 {
		return nil
	}
	if reader := operators[0]; len(reader.From) == 1 && sortsByKeyOf(b, o, reader) {
		return reader
	}
	return nil
}

// sortsByKeyOf reports whether the stage Order of sorter has the keys of reader. An expression that
// reads the record's key does not count, because sorter changes that key before reader evaluates
// it.
func sortsByKeyOf(b *blueprint.Blueprint, sorter, reader *blueprint.OperatorBlueprint) bool {
	// A Partial step comes from a plan of version 0, which has no expression trees for keys. So the
	// texts are compared: the key expression (Key), and its formula in terms of source fields
	// (KeyMeans).
	if sorter.Step.Partial {
		order := b.Operator(sorter.Name + stepname.Order)
		return order.Key == reader.Key && order.KeyMeans == reader.KeyMeans
	}
	key := sorter.Step.Keys[verb.Left]
	return key.Given() && !key.Tree.ReadsKey() && key.Same(reader.Step.Keys[verb.Left])
}

// BeforeSorting returns streams, with each operator that only sorts (see SortsFor) replaced by that
// operator's inputs.
func BeforeSorting(b *blueprint.Blueprint, streams []string) []string {
	return b.Skipping(streams, func(o *blueprint.OperatorBlueprint) bool { return SortsFor(b, o) != nil })
}

// FollowsSorter reports whether the input of o is an operator that only sorts for it. A sorter that
// passes records on arrival does not count.
func FollowsSorter(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	return slices.ContainsFunc(o.From, func(name string) bool {
		input := b.Operator(name)
		return input != nil && SortsFor(b, input) != nil && !input.Step.Arrival
	})
}

// CopiedInputs returns the nearest steps with state before an operator, if they have sorted copies.
// For an input with a table, that step is the stage Rows, such as rates.rows.
func CopiedInputs(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) (steps []string) {
	stateless := func(o *blueprint.OperatorBlueprint) bool { return !ownsState(b, o) }
	for _, name := range b.Skipping(o.From, stateless) {
		if b.Operator(name+stepname.Rows) != nil {
			name += stepname.Rows
		}
		if step := b.Operator(name); step != nil && step.Copied {
			steps = append(steps, name)
		}
	}
	return steps
}

// OnlySorted reports whether a step itself gets its changes in the order of time, as opposed to
// running on arrival with or without a sorted copy. It asks the graph if there is one, because a
// blueprint sets step.OnlySorted only if some step has a sorted copy.
func OnlySorted(b *blueprint.Blueprint, step *blueprint.OperatorBlueprint) bool {
	if g := b.Graph(); g != nil {
		return g.OnlySorted(stepname.Owner(step.Name))
	}
	return step.OnlySorted
}
