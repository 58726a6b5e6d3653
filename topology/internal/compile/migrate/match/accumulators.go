package match

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
)

// An aggregate finds its stored accumulators by name and by the text of their calls. Texts can
// mislead. If a view renames p to price, sum(p) and sum(price) are the same accumulator. If two
// columns swap their names, one text stands for other values. This file compares the values in
// terms of the sources, and edits the stored texts so that the verb's own comparison of texts pairs
// the right accumulators.

// matchAccumulators returns a copy of before in which each aggregate over a stream has the key and
// the arguments of its successor, wherever those give the same values.
func matchAccumulators(before, now *blueprint.Blueprint) *blueprint.Blueprint {
	reworded := *before
	reworded.Operators = slices.Clone(before.Operators)

	for i := range now.Operators {
		is := &now.Operators[i]
		p := diff.NewPair(before, now, before.Predecessor(is.Name, is.Previously), is)
		// Some tops are aggregates in plans of version 0. Such a top has no accumulators, but must still
		// accept an edit that renames its key columns, as an aggregate does.
		if inspect.EditsAsAggregate(p.Was) && inspect.EditsAsAggregate(p.Is) && p.SameKeyValues() {
			rewordKeys(p, &reworded)
		}
		// Skip a step without accumulators, and one that is unchanged along with all steps
		// upstream.
		if !p.Aggregates() || diff.SameStep(p.Was, is) && p.Was.Key == is.Key && p.SameSteps() {
			continue
		}

		fields := rewordedFields(p)
		// In a repair (Saved), a corrected call such as sum(a - b) may continue the stored sum(a),
		// unless the user has asked to drop the operator's state (Dropping).
		if before.Saved && !slices.Contains(before.Dropping, is.Name) {
			matchByColumns(p, fields)
		}
		if !slices.Equal(fields, p.Was.Accumulators()) {
			setArguments(reworded.Operator(p.Was.Name), fields)
		}
		if p.SameKeyValues() {
			rewordKeys(p, &reworded)
		}
	}
	return &reworded
}

// setArguments writes the Argument and the Successor (see unnamed.go) of each of fields into o,
// which must be a copy. fields is an edited result of OperatorBlueprint.Accumulators. A running
// aggregate lists its accumulators in o.State, and other verbs do in the JSON of o.StateSpec.
func setArguments(o *blueprint.OperatorBlueprint, fields accumulate.Fields) {
	if o.State != nil {
		layout := *o.State
		layout.Fields = slices.Clone(layout.Fields)
		for i, f := range fields {
			layout.Fields[i].Argument = f.Argument
			layout.Fields[i].Successor = f.Successor
		}
		o.State = &layout
		return
	}

	// No error is possible: OperatorBlueprint.Accumulators has parsed this JSON before, and the fields
	// always marshal.
	var spec map[string]json.RawMessage
	_ = json.Unmarshal(o.StateSpec, &spec)
	spec["fields"], _ = json.Marshal(fields)
	o.StateSpec, _ = json.Marshal(spec)
}

// rewordKeys gives the stored operator and its stages the key expression (Key) and the key's
// meaning (KeyMeans) of the new operator.
func rewordKeys(p diff.Pair, stored *blueprint.Blueprint) {
	for i := range stored.Operators {
		if o := &stored.Operators[i]; stepname.Owner(o.Name) == p.Was.Name {
			o.Key, o.KeyMeans = p.Is.Key, p.Is.KeyMeans
		}
	}
}

// TiedToName is appended to the argument of a stored accumulator. Its call then equals no new call,
// so that no accumulator with another name continues it.
const TiedToName = " tied to its name"

// rewordedFields returns the stored accumulators with edited arguments. If a new accumulator has
// the same function and values, the stored one gets its argument: sum(p) becomes sum(price). The
// one with the same name is preferred. Another name counts only if the aggregate gets the same
// records, and the user does not drop its state.
//
// A stored a: sum(p) must not continue as b: sum(p) if p may now have other values, so it gets
// TiedToName. The exceptions are a call that keeps its name, and one that is part of a formula
// (UsedBy), such as sum(p) / count(). Those continue even with other values.
func rewordedFields(p diff.Pair) accumulate.Fields {
	stored, current := p.Was.Accumulators(), p.Is.Accumulators()
	resets := slices.Contains(p.Before.Dropping, p.Is.Name)
	// With followsValues, equal values let an accumulator continue under another name. With
	// followsTexts, nothing upstream has changed, so equal texts are sure to mean equal values.
	followsValues := !resets && p.SameRecords()
	followsTexts := !resets && p.SameSteps()

	for i, was := range stored {
		// Parameter is the number after the argument, as in a percentile.
		continues := func(is accumulate.Field) bool {
			return is.Function == was.Function && is.Parameter == was.Parameter &&
				(followsValues || is.Name == was.Name) && p.SameValue(was.Argument, is.Argument)
		}
		// stays is true for a new accumulator with the same text that may continue the stored one
		// even if the values have changed: it has the same name, or one of the two is part of a
		// formula.
		stays := func(is accumulate.Field) bool {
			return was.SameCall(is) && (is.Name == was.Name || is.UsedBy != "" || was.UsedBy != "")
		}

		switch own, other := current.Index(was.Name), slices.IndexFunc(current, continues); {
		case own >= 0 && continues(current[own]):
			stored[i].Argument = current[own].Argument
		case other >= 0:
			stored[i].Argument = current[other].Argument
		// A new accumulator has the same text under another name, and that text may now mean other
		// values.
		case !followsTexts && slices.ContainsFunc(current, was.SameCall) && !slices.ContainsFunc(current, stays):
			stored[i].Argument += TiedToName
		}
	}
	return stored
}
