package written

import (
	"reflect"
	"slices"
)

// One SQL script can give several pipelines. FROM a, b, c may also run as a, c, b, for example. The
// SQL front end attaches each alternative to the Spec as a Form, and package check compiles them
// all.
//
// A Spec has more than the script: a pipeline file may add sources, operators and sinks of its own.
// InForm therefore replaces only the parts in which Form.Written and Form.Other differ.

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
	// ReorderingLookups has those of them that can change a result, because no positions decide it.
	ReorderingLookups []string
	// Declined is true in Spec.InKeyOrder if the script sets 'weir.order' = 'arrival', and so
	// accepts that lookups reorder records. An instance then does not choose the form by itself. It
	// still needs the form during a rolling restart, to work for a coordinator that runs it.
	Declined bool
}

// InForm returns spec in the form f. ok is false if f is nil, or would undo a stand-in that a test has
// put in the place of a source or a lookup.
func InForm(spec Spec, f *Form) (_ Spec, ok bool) {
	if f == nil {
		return spec, false
	}

	was, is := f.Written, f.Other
	sources, sourcesOK := replaced(spec.Sources, was.Sources, is.Sources, func(s SourceSpec) string { return s.Name })
	spec.Operators, ok = replaced(spec.Operators, was.Operators, is.Operators,
		func(o OperatorSpec) string { return o.Name })
	spec.Sinks, _ = replaced(spec.Sinks, was.Sinks, is.Sinks, func(s SinkSpec) string { return s.Name })

	spec.Sources, spec.Places, spec.Names = sources, is.Places, is.Names
	spec.Reordering, spec.InMillis, spec.InKeyOrder = is.Reordering, is.InMillis, is.InKeyOrder
	return spec, ok && sourcesOK
}

// writeAlike reports whether two forms of a sink differ at most in where they find their rows and
// their key columns.
func writeAlike(a, b SinkSpec) bool {
	a.From, a.Key = b.From, b.Key
	return reflect.DeepEqual(a, b)
}

// replaced returns list with the differences between "was", the elements of the written form, and
// "is", those of the other form. It matches them by name, and keeps the order of list. ok is false if
// an element that it replaces or removes is not as it was written.
func replaced[T any](list, was, is []T, name func(T) string) (result []T, ok bool) {
	find := func(in []T, like T) *T {
		if i := slices.IndexFunc(in, func(x T) bool { return name(x) == name(like) }); i >= 0 {
			return &in[i]
		}
		return nil
	}

	ok = true
	for _, own := range list {
		before, after := find(was, own), find(is, own)
		if reflect.DeepEqual(before, after) {
			result = append(result, own)
			continue
		}
		ok = ok && reflect.DeepEqual(before, &own)
		if after != nil {
			result = append(result, *after)
		}
	}
	for _, added := range is {
		if find(was, added) == nil {
			result = append(result, added)
		}
	}
	return result, ok
}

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
