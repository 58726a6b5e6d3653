package written

import (
	"reflect"
	"slices"
)

// One SQL script can give several pipelines. FROM a, b, c may also run as a, c, b, for example. The
// SQL front end attaches each alternative to the Spec as a Form, and package check compiles them
// all.
//
// A Go program may change the Spec in between, as by giving a sink another topic. InForm therefore
// works like a three-way merge: it applies the differences between Form.Written and Form.Other to
// the current Spec, and gives up at a conflict.

// Form is another pipeline for the same script, which a job may run in place of the written one.
type Form struct {
	// Written has the sources, operators and sinks of the script. Other replaces them, and also
	// Places, Names and the further forms.
	Written, Other Spec
	// Preferred is true if the form saves work, and no row, key or error can tell it from the written one.
	// In Spec.InKeyOrder, it is true if even a running job takes the form.
	Preferred bool
	// MovesOn is true if the form reorders a join that has ON.
	MovesOn bool
	// FactJoins is set if the form joins the tables that a fact table refers to with each other
	// first. It names the last join of each such fact table; see check/dimensions.go.
	FactJoins []string
	// LookupsToOrder names the lookups that differ in Spec.InKeyOrder.
	LookupsToOrder []string
	// Declined is true in Spec.InKeyOrder if an instance does not choose the form by itself, and
	// runs it only if the job's coordinator has chosen it.
	Declined bool
}

// InForm returns spec in the form f. ok is false if f is nil, or if a program has changed a part of the
// script that f would replace.
func InForm(spec Spec, f *Form) (_ Spec, ok bool) {
	if f == nil {
		return spec, false
	}

	was, is := f.Written, f.Other
	sources, sourcesOK := replaced(spec.Sources, was.Sources, is.Sources, func(s SourceSpec) string { return s.Name }, nil)
	sinks, sinksOK := replaced(spec.Sinks, was.Sinks, is.Sinks, func(s SinkSpec) string { return s.Name }, rewired)
	spec.Operators, ok = replaced(spec.Operators, was.Operators, is.Operators,
		func(o OperatorSpec) string { return o.Name }, nil)

	spec.Sources, spec.Sinks = sources, sinks
	spec.Places, spec.Names = is.Places, is.Names
	spec.Reordering, spec.InMillis, spec.InKeyOrder = is.Reordering, is.InMillis, is.InKeyOrder
	return spec, ok && sourcesOK && sinksOK
}

// rewired gives a sink that a program has changed the input and the key of another form. It reports
// false if the program has changed those, or if the forms differ in more. own is the current sink,
// was is its written form, and is is its other form.
func rewired(own, was, is *SinkSpec) bool {
	if was == nil || is == nil || !writeAlike(*was, *is) || !wiredAlike(own, was) {
		return false
	}
	own.From, own.Key = is.From, is.Key
	return true
}

// writeAlike reports whether two forms of a sink differ at most in where they find their rows and
// their key columns.
func writeAlike(a, b SinkSpec) bool {
	a.From, a.Key = b.From, b.Key
	return reflect.DeepEqual(a, b)
}

// replaced merges three lists by name: was has the written form, is has the other form, and list
// has the current Spec. An element that both forms have alike stays as list has it. Any other is
// replaced, removed or added, and the order of list is kept. If a program has changed such an
// element too, ok is false, unless merge resolves the conflict. merge may be nil.
func replaced[T any](list, was, is []T, name func(T) string, merge func(own, was, is *T) bool) (result []T, ok bool) {
	find := func(in []T, like T) *T {
		if i := slices.IndexFunc(in, func(x T) bool { return name(x) == name(like) }); i >= 0 {
			return &in[i]
		}
		return nil
	}

	for _, own := range list {
		switch before, after := find(was, own), find(is, own); {
		case reflect.DeepEqual(before, after):
			result = append(result, own)
		case merge != nil && merge(&own, before, after):
			result = append(result, own)
		case !reflect.DeepEqual(before, &own):
			return nil, false
		case after != nil:
			result = append(result, *after)
		}
	}
	for _, added := range is {
		if find(was, added) == nil {
			result = append(result, added)
		}
	}
	return result, true
}

// PreferredFor reports whether a new job should run f. It should not if a program has changed an
// operator, or the input or the key of a sink, because Preferred was decided without that change.
func (f *Form) PreferredFor(spec Spec) bool {
	isRewired := func(was SinkSpec) bool {
		return !slices.ContainsFunc(spec.Sinks, func(s SinkSpec) bool { return s.Name == was.Name && wiredAlike(&s, &was) })
	}
	return f.Preferred && containsAll(spec.Operators, f.Written.Operators) &&
		!slices.ContainsFunc(f.Written.Sinks, isRewired)
}

// wiredAlike reports whether two sinks have the same inputs and the same key.
func wiredAlike(a, b *SinkSpec) bool { return a.Key == b.Key && slices.Equal(a.From, b.From) }

// KeepsTopics reports whether both forms have the same sources, and sinks that write alike.
func (f *Form) KeepsTopics() bool {
	was, is := f.Written.Sources, f.Other.Sources
	return len(was) == len(is) && containsAll(is, was) && slices.EqualFunc(f.Written.Sinks, f.Other.Sinks, writeAlike)
}

func containsAll[T any](list, wanted []T) bool {
	isMissing := func(x T) bool { return !slices.ContainsFunc(list, func(y T) bool { return reflect.DeepEqual(x, y) }) }
	return !slices.ContainsFunc(wanted, isMissing)
}
