// Package prose converts the plans of version 0, which describe their operators in prose, into
// typed steps.
//
// Such a plan has only a text like "map net: total - tax" for each operator. The comparison of two
// plans needs a steps.Step, here one with the kind map and the column net. What cannot be parsed
// stays one opaque option, so any change of that text counts as an edit: a change of the pipeline,
// after which the restore must check whether the stored state still fits.
//
// That text is the field Does of an operator. The package must keep reading every stored plan, so
// it has its own copy of their wording, and does not ask today's verbs.
//
// The meaning of a key (KeyMeans) is its formula in terms of source fields, such as "n > 1 where n
// = a + b". StateArgs has the options on which the state of an operator depends, such as top.n.
package prose

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/verbs/flatmap"
	"github.com/weirstream/weir/topology/verb"
)

// WithSteps returns both plans with a step for each operator.
//
// The prose lacks types and some keys, so its steps cannot be compared with compiled ones. If one plan
// needs the conversion, the other therefore goes through it too. An unchanged step is then equal in both.
func WithSteps(before, now *blueprint.Blueprint) (_, _ *blueprint.Blueprint) {
	lacksStep := func(o blueprint.OperatorBlueprint) bool { return o.Step == nil || o.Step.Partial }
	if !slices.ContainsFunc(before.Operators, lacksStep) && !slices.ContainsFunc(now.Operators, lacksStep) {
		return before, now
	}
	verbs := cmp.Or(now.Verbs(), before.Verbs())
	return convert(before, verbs), convert(now, verbs)
}

// convert returns a copy of b whose steps are all parsed from prose. The keys need a second pass,
// because ownKey reads the steps upstream.
func convert(b *blueprint.Blueprint, verbs *dag.Registry) *blueprint.Blueprint {
	converted := b.Clone()
	for i := range converted.Operators {
		o := &converted.Operators[i]
		o.Step = stepOf(o, verbs)
	}
	for i := range converted.Operators {
		o := &converted.Operators[i]
		// verb.Left is the index of the first or only input.
		o.Step.Keys[verb.Left] = ownKey(converted, o)
	}
	return converted
}

// stepOf parses the description of one operator. The result is Partial: it lacks types, and may
// lack keys. It also has ReadsAll, because the prose does not prove which fields the verb reads.
//
// The role of each option tells what a change of it affects: any result (RoleResults), only which
// results exist (RoleSelection), or only when they are emitted or expire (RoleTiming).
func stepOf(o *blueprint.OperatorBlueprint, verbs *dag.Registry) *steps.Step {
	name, own, _ := strings.Cut(o.Does, " ")
	s := &steps.Step{
		Kind: steps.Kind(strings.TrimSuffix(name, ";")), Inputs: storedInputs(o), Partial: true, ReadsAll: true,
		Arrival: onArrival(o), Immediate: isImmediate(o),
	}
	// All verbs that a Go program has added share one kind.
	if verbs.IsAdded(string(s.Kind)) {
		s.Kind = steps.Added
	}
	s.Passes = s.OnlySelects()

	fields := fieldsOf(o, verbs)
	for _, name := range fields.Names {
		s.Columns = append(s.Columns, column(s.Kind, name, fields.Formulas[name]))
	}
	add := func(path string, role verb.Role, values ...steps.Value) {
		s.Options = append(s.Options, steps.Option{Path: path, Role: role, Values: values})
	}
	rest := steps.Value{Text: fields.Rest}
	switch {
	// The text after the name of the verb is one expression, as in "filter total > 0".
	case s.Kind == steps.Filter, s.Kind == steps.FlatMap, s.Kind == steps.Map && s.Columns == nil:
		own = strings.TrimSuffix(own, flatmap.RowsSuffix)
		add(name, verb.RoleResults, steps.Parse(strings.TrimSuffix(own, "; order: event_time")))
		return s
	case s.Kind == steps.Join:
		add(steps.JoinOn, verb.RoleResults, column(s.Kind, "", optionOf(o, "on")))
		add(steps.JoinType, verb.RoleResults, steps.Value{Text: optionOf(o, "type")})
		add("join.between", verb.RoleSelection, plainList(fields.Selection)...)
	case s.Kind == steps.Deduplicate:
		add(steps.Within, verb.RoleResults, steps.Plain(optionOf(o, "within")))
	// The arguments of a function are parsed as an expression, and removed from the opaque text.
	case applies(o):
		arguments := optionOf(o, "args")
		add("apply.args", verb.RoleResults, steps.Parse(arguments))
		rest.Text = strings.Replace(rest.Text, "args: "+arguments, "", 1)
	}
	// The text that was not parsed becomes one option, so any change of it counts as an edit.
	add("", verb.RoleResults, rest)
	// The whole description also has the remarks on timing, which fields.Rest lacks.
	if o.HasState() {
		add("description", verb.RoleTiming, steps.Value{Text: o.Does})
	}
	// The options in StateArgs get RoleTiming, even those that affect the results. Such an option
	// is also part of the description, so an option with RoleResults above already shows its
	// change.
	for _, path := range dag.SortedKeys(o.StateArgs) {
		add(path, verb.RoleTiming, plainList(o.StateArgs[path])...)
	}
	return s
}

// column parses the formula of one result column of a verb of the given kind. In a join, left.id
// would be parsed as the member id of a field named left. OverSides turns it into one field named
// "left.id".
func column(kind steps.Kind, name, text string) steps.Value {
	v := steps.Parse(text)
	switch kind {
	case steps.Aggregate, steps.Over:
		v = steps.ParseFormula(text)
	case steps.Join:
		v.Tree = v.Tree.OverSides()
	}
	v.Name = name
	return v
}

// plainList splits a text such as "0s, 1h" into values that are not expressions.
func plainList(text string) (values []steps.Value) {
	for element := range strings.SplitSeq(text, ", ") {
		values = append(values, steps.Plain(element))
	}
	return values
}

// storedInputs returns the format and the columns of each input that the state of o may contain. It
// returns nil if one of those descriptions cannot be read.
func storedInputs(o *blueprint.OperatorBlueprint) (inputs []keyed.Values) {
	for _, arg := range []string{dag.InputArg, dag.SecondInputArg} {
		if text, stores := o.StateArgs[arg]; stores {
			values, ok := valuesOf(text)
			if !ok {
				return nil
			}
			inputs = append(inputs, values)
		}
	}
	return inputs
}
