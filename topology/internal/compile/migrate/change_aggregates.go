package migrate

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/provenance"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// setArguments gives a copied operator the arguments of an edited result of blueprint.Accumulators.
func setArguments(o *blueprint.OperatorBlueprint, fields accumulate.Fields) {
	if o.State != nil {
		layout := *o.State
		layout.Fields = slices.Clone(layout.Fields)
		for i, f := range fields {
			layout.Fields[i].Argument = f.Argument
		}
		o.State = &layout
		return
	}

	// blueprint.Accumulators has read this text, and nothing in it can fail to be written.
	var spec map[string]json.RawMessage
	_ = json.Unmarshal(o.StateSpec, &spec)
	spec["fields"], _ = json.Marshal(fields)
	o.StateSpec, _ = json.Marshal(spec)
}

func (p operatorPair) aggregates() bool {
	return blueprint.Accumulators(p.was) != nil && blueprint.Accumulators(p.is) != nil
}

// sameSteps reports whether the same steps lead to both operators.
func (p operatorPair) sameSteps() bool {
	forward, back := paths{from: p.before, to: p.now}, paths{from: p.now, to: p.before}
	were, are := blueprint.Sides(p.was), blueprint.Sides(p.is)
	return slices.EqualFunc(were[:], are[:], func(a, b []string) bool {
		return forward.sameInputs(a, b) && back.sameInputs(b, a)
	})
}

// sameRecords reports whether both operators get the same records of the sources.
func (p operatorPair) sameRecords() bool {
	was, is := provenance.Selection(p.before, p.was.From), provenance.Selection(p.now, p.is.From)
	return is.Continues(was) || p.sameSteps()
}

// sameValue reports whether an expression of each operator is known to give the same values.
func (p operatorPair) sameValue(was, is string) bool {
	stored := provenance.Value(p.before, p.was.From, p.argument(p.was, was))
	return was == "" && is == "" || provenance.Value(p.now, p.is.From, p.argument(p.is, is)).Continues(stored)
}

// argument returns the tree of an accumulator of o. A stored one may have the spelling of the new step.
func (p operatorPair) argument(o *blueprint.OperatorBlueprint, text string) steps.Tree {
	parts := slices.Concat(o.Step.Parts, p.is.Step.Parts)
	if i := slices.IndexFunc(parts, func(v steps.Value) bool { return v.Text == text }); i >= 0 {
		return parts[i].Tree
	}
	return steps.Parse(text).Tree
}

// sameKeyValues is sameValue for the keys of the operators.
func (p operatorPair) sameKeyValues() bool {
	return provenance.KeyValue(p.now, p.is).Continues(provenance.KeyValue(p.before, p.was))
}

// matchAccumulators returns a copy of before in which each aggregate over a stream has the key and the
// arguments of its successor, wherever those give the same values.
func matchAccumulators(before, now *blueprint.Blueprint) *blueprint.Blueprint {
	reworded := *before
	reworded.Operators = slices.Clone(before.Operators)

	for i := range now.Operators {
		is := &now.Operators[i]
		p := operatorPair{before, now, blueprint.Predecessor(before, is.Name, is.Previously), is}
		if editsAsAggregate(p.was) && editsAsAggregate(p.is) && p.sameKeyValues() {
			p.rewordKeys(&reworded)
		}
		if !p.aggregates() || sameStep(p.was, is) && p.was.Key == is.Key && p.sameSteps() {
			continue
		}

		if fields := p.rewordedFields(); !slices.Equal(fields, blueprint.Accumulators(p.was)) {
			setArguments(reworded.Operator(p.was.Name), fields)
		}
		if p.sameKeyValues() {
			p.rewordKeys(&reworded)
		}
	}
	return &reworded
}

// rewordKeys gives the stored operator and its stages the key of the new one.
func (p operatorPair) rewordKeys(stored *blueprint.Blueprint) {
	for i := range stored.Operators {
		if o := &stored.Operators[i]; stepname.Owner(o.Name) == p.was.Name {
			o.Key, o.KeyMeans = p.is.Key, p.is.KeyMeans
		}
	}
}

// tiedToName ends the argument of a stored field that no field with another name may continue.
const tiedToName = " tied to its name"

func (p operatorPair) rewordedFields() accumulate.Fields {
	stored, current := blueprint.Accumulators(p.was), blueprint.Accumulators(p.is)
	resets := slices.Contains(p.before.Dropping, p.is.Name)
	followsValues := !resets && p.sameRecords()
	followsTexts := !resets && p.sameSteps()

	for i, was := range stored {
		continues := func(is accumulate.Field) bool {
			return is.Function == was.Function && is.Parameter == was.Parameter &&
				(followsValues || is.Name == was.Name) && p.sameValue(was.Argument, is.Argument)
		}
		stays := func(is accumulate.Field) bool {
			return was.SameCall(is) && (is.Name == was.Name || is.UsedBy != "" || was.UsedBy != "")
		}

		switch own, other := current.Index(was.Name), slices.IndexFunc(current, continues); {
		case own >= 0 && continues(current[own]):
			stored[i].Argument = current[own].Argument
		case other >= 0:
			stored[i].Argument = current[other].Argument
		case !followsTexts && slices.ContainsFunc(current, was.SameCall) && !slices.ContainsFunc(current, stays):
			stored[i].Argument += tiedToName
		}
	}
	return stored
}

// resultOwners returns the aggregates whose results two stages Rows store. It reports false for any
// other steps.
func resultOwners(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) (operatorPair, bool) {
	if was == nil || is.StateKind != stage.Rows {
		return operatorPair{}, false
	}

	p := operatorPair{before, now, before.Operator(stepname.Owner(was.Name)), now.Operator(stepname.Owner(is.Name))}
	return p, p.aggregates()
}

// renamedResults returns the stored name of each column of a stage Rows whose accumulator is renamed.
func renamedResults(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) map[string]string {
	p, ok := resultOwners(before, now, was, is)
	if !ok {
		return renamedRanked(before, now, was, is)
	}

	renamed := map[string]string{}
	stored, current := blueprint.Accumulators(p.was), blueprint.Accumulators(p.is)
	for i, source := range current.Match(stored) {
		if source >= 0 && stored[source].Name != current[i].Name {
			renamed[current[i].Name] = stored[source].Name
		}
	}
	return renamed
}

// sameResults reports whether each column of a stage Rows is either new, or the result of an
// accumulator that continues with the same call.
func sameResults(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) bool {
	p, ok := resultOwners(before, now, was, is)
	if !ok {
		return false
	}

	stored, current := blueprint.Accumulators(p.was), blueprint.Accumulators(p.is)
	inFormula := func(f accumulate.Field) bool { return f.UsedBy != "" }
	if len(p.was.Step.Columns) != len(stored) || len(p.is.Step.Columns) != len(current) ||
		slices.ContainsFunc(slices.Concat(stored, current), inFormula) {
		return false
	}

	for i, source := range current.Match(stored) {
		if source >= 0 && !stored[source].SameCall(current[i]) {
			return false
		}
	}
	return true
}

// warnOfChangedInputs warns of each accumulator that continues although the steps before it now give
// it other records or other values. before must be as it was stored.
func warnOfChangedInputs(before, now *blueprint.Blueprint, list []Transition) {
	for _, t := range continuing(list) {
		p := operatorPair{before, now, before.Operator(t.From), now.Operator(t.To)}
		if !combinesRecords(p.is) || p.sameSteps() {
			continue
		}

		was := provenance.Input{Pipeline: before, Streams: p.was.From}
		is := provenance.Input{Pipeline: now, Streams: p.is.From}
		otherRecords := is.HasOtherRecords(was)
		if !p.aggregates() && (otherRecords || p.hasOtherArguments(was, is)) {
			t.warn("", verb.Kept, "the steps before it have changed, and its results also include what the former "+
				"steps gave it; to avoid that, reprocess the input with weir rebuild")
		}

		for _, f := range blueprint.Accumulators(p.is) {
			stored := blueprint.Accumulators(p.was)
			i := stored.Index(f.Name)
			if i < 0 {
				continue
			}

			if otherRecords || stored[i].SameCall(f) && is.HasOtherValues(was, p.argument(p.is, f.Argument)) {
				t.warn(f.Name, verb.Kept, fmt.Sprintf("the steps before it have changed, and %s also includes what "+
					"the former steps gave it; to avoid that, reprocess the input with weir rebuild", f.Name))
			}
		}
	}
}

// combinesRecords reports whether one result of o can depend on records of different periods.
func combinesRecords(o *blueprint.OperatorBlueprint) bool {
	return accumulates(o) || o.StateVerb() == topKind && len(o.Mirrors) == 0
}

// hasOtherArguments reports whether an unchanged formula seems to get other values from is than from was.
func (p operatorPair) hasOtherArguments(was, is provenance.Input) bool {
	for _, c := range p.is.Step.Columns {
		if c.Same(p.was.Step.Column(c.Name)) && is.HasOtherValues(was, c.Tree) {
			return true
		}
	}
	return false
}
