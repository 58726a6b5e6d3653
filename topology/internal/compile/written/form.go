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
	// Written has the sources, operators and sinks of the script as it is written, and Other has
	// those of the alternative. InForm also takes from Other its further forms, and the positions
	// and names in the script that messages use (Places and Names).
	Written, Other Spec
	// Preferred is true if a new job should run the form: it saves work, and gives the same rows,
	// keys and errors as the written one. In Spec.InKeyOrder, Preferred is true if even a running
	// job switches to the form, which SET 'weir.order' = 'key' asks for.
	Preferred bool
	// MovesOn is true if the form reorders a join that has an ON clause, and not only tables that
	// FROM lists with commas. Only a job whose stored plan is reordered already may run such a form.
	// It thus keeps its order of joins, and its state, if the user rewrites the commas with ON.
	MovesOn bool
	// FactJoins is set if the form joins dimensions first. If orders refer to shops, and shops to
	// cities, the form joins each shop with its city before it joins the orders. The orders are
	// called the fact table. FactJoins names the last join of each such table. A new job then runs
	// the form only if aggregates read those joins; check/dimensions.go gives the reason.
	FactJoins []string
	// LookupsToOrder names the lookup joins that can reorder the records of a key as they are
	// written. The form in Spec.InKeyOrder runs them in a way that keeps that order. Package check
	// discards the form unless it can do so for all of them.
	LookupsToOrder []string
	// Declined is true in Spec.InKeyOrder if the script sets 'weir.order' = 'arrival', and so
	// accepts that lookups reorder records. An instance then does not choose the form by itself. It
	// still needs the form during a rolling restart, to work for a coordinator that runs it.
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

// rewired resolves a conflict for a sink. A Go program may have given the sink another topic, while
// the other form gives it another input. Both changes can then apply: rewired sets the input and
// the key of own to those of the other form, and returns true. It returns false if the program has
// changed the input or the key, if a form lacks the sink, or if the forms differ in more.
//
// The parameter own is the current sink, "was" is its written form, and "is" is its other form.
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

// replaced merges three lists by name. The parameter "was" has the elements of the written form,
// "is" has those of the other form, and list has those of the current Spec. An element that is
// equal in both forms stays as list has it. Any other is replaced, removed or added, and the order
// of list is kept. If a Go program has changed such an element too, ok is false, unless merge
// resolves the conflict. merge may be nil.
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
		// Both the program and the other form have changed the element.
		case !reflect.DeepEqual(before, &own):
			return nil, false
		// Only the other form has changed the element. If that form lacks it, it is dropped.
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

// KeepsTopics reports whether the other form reads and writes topics as the written one does. Both
// must have the same sources, in any order, and their sinks may differ only in their inputs and key
// expressions.
func (f *Form) KeepsTopics() bool {
	was, is := f.Written.Sources, f.Other.Sources
	return len(was) == len(is) && containsAll(is, was) && slices.EqualFunc(f.Written.Sinks, f.Other.Sinks, writeAlike)
}

func containsAll[T any](list, wanted []T) bool {
	isMissing := func(x T) bool { return !slices.ContainsFunc(list, func(y T) bool { return reflect.DeepEqual(x, y) }) }
	return !slices.ContainsFunc(wanted, isMissing)
}
